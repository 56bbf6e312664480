// SPDX-License-Identifier: Apache-2.0

// Package register checks that the cluster behaves like one database. Clients use rows as
// registers: they read, write and swap the values, as an application would. Afterwards the package
// checks whether what the clients saw is linearizable. This means that each operation looks as if
// it happened at one instant between its call and its return. Such a check says more than a ledger
// of writes, because it also judges the reads that a replaced primary answered.
//
// Every operation locks its row, even a read. So PostgreSQL waits for the standbys before it
// answers. The lock also avoids the anomalies that PostgreSQL allows for weaker statements.
// Otherwise the check would blame the cluster for them.
package register
