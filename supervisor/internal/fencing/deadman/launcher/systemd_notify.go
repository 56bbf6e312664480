// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"net"
	"os"
	"strings"
	"time"
)

// Manager is the service manager that waits for a notification of this process. The zero value
// means that there is none.
type Manager struct{ socket string }

// TakeManager reads the service manager's socket from the environment. It removes the variable,
// because otherwise PostgreSQL would send notifications, too.
func TakeManager() Manager {
	m := Manager{socket: os.Getenv("NOTIFY_SOCKET")}
	_ = os.Unsetenv("NOTIFY_SOCKET") // the name is valid
	return m
}

// Started tells the service manager that PostgreSQL has been forked.
func (m Manager) Started() { m.sendNotification("READY=1") }

// Failed tells the service manager why PostgreSQL was not started.
func (m Manager) Failed(err error) {
	m.sendNotification("STATUS=" + strings.ReplaceAll(err.Error(), "\n", "; "))
}

// sendNotification sends a notification. It ignores errors, because the service manager also sees
// whether this process keeps running.
func (m Manager) sendNotification(word string) {
	if m.socket == "" {
		return
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: m.socket, Net: "unixgram"})
	if err != nil {
		return
	}
	defer conn.Close()
	_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	_, _ = conn.Write([]byte(word))
}
