// SPDX-License-Identifier: Apache-2.0

package launcher

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/pgvigil/pgvigil/plugins/sdk/shared/launcherfiles"
	"github.com/pgvigil/pgvigil/plugins/sdk/shared/stored"
	"github.com/pgvigil/pgvigil/supervisor/internal/fencing/deadman"
)

// TakeRequest reads the request from its file and removes the file. Only the user of this process
// may be able to write the file. A request can be taken only once: only the process that has
// removed the file may carry out the request.
func TakeRequest(path string) (launcherfiles.Request, error) {
	taken := path + ".taken"
	if err := os.Rename(path, taken); errors.Is(err, fs.ErrNotExist) {
		return launcherfiles.Request{}, fmt.Errorf(
			"nothing to start: there is no %s, which pgvigil writes when it starts PostgreSQL",
			path,
		)
	} else if err != nil {
		return launcherfiles.Request{}, fmt.Errorf("request: %w", err)
	}
	defer os.Remove(taken)
	r, err := readRequest(taken)
	if err != nil {
		return launcherfiles.Request{}, fmt.Errorf("request %s: %w", path, err)
	}
	if deadman.BootNow() > r.UntilNs {
		return launcherfiles.Request{}, fmt.Errorf("request %s: the request is too old", path)
	}
	return r, nil
}

func readRequest(path string) (launcherfiles.Request, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return launcherfiles.Request{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return launcherfiles.Request{}, err
	}
	if !info.Mode().IsRegular() || info.Mode().Perm()&0o022 != 0 ||
		info.Sys().(*syscall.Stat_t).Uid != uint32(os.Geteuid()) {
		return launcherfiles.Request{}, fmt.Errorf("the file must belong to user %d, and no other user may write to it", os.Geteuid())
	}
	var r launcherfiles.Request
	text, err := io.ReadAll(f)
	if err == nil {
		err = stored.Unmarshal(text, &r)
	}
	return r, err
}
