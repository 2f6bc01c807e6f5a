//go:build unix

package inbox

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

func setModified(f *os.File, t time.Time) error {
	return unix.Futimes(int(f.Fd()), []unix.Timeval{unix.NsecToTimeval(time.Now().UnixNano()), unix.NsecToTimeval(t.UnixNano())})
}
