// SPDX-License-Identifier: Apache-2.0

// Package cluster contains the records that a cluster stores in the DCS, their keys, and View, the
// content of the DCS at one revision. The JSON of these records is a stored format: members may
// only be added, and only as optional ones (ADR 0050).
package cluster
