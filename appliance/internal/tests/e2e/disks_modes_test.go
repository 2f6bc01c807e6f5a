//go:build slow

package e2e

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

func TestARelayHasItsSocketOnADiskWithoutChmod(t *testing.T) {
	t.Parallel()
	r := newRelay(t)
	r.Dir = faultdisk.Lacks{Chmod: syscall.EPERM}.Mount(t)
	r.start(t)
	mustRun(t, r.command("status"))
	r.stop(t)
}

func TestARelayCanReadWhatRootRecordsOnADiskWithoutChmod(t *testing.T) {
	t.Parallel()
	const relayUser = 4321
	r := newRelay(t, "HOLDMAIL_CONTROL="+filepath.Join(t.TempDir(), "control"))
	r.Dir = newFolderIn(t, faultdisk.Lacks{Chmod: syscall.EPERM}.Mount(t))
	settings := r.useSettings(t)
	r.start(t)
	r.stop(t)
	if err := os.Chown(r.Dir, relayUser, relayUser); err != nil {
		t.Fatal(err)
	}
	r.Run = []string{"sh", "-c", `umask 077; exec "$@"`, "sh", binary}
	mustRun(t, r.command("backup", "--env-file", settings, "--unencrypted", t.TempDir()))
	for _, name := range []string{"backup.id", "backup.number", "backup.json"} {
		var file syscall.Stat_t
		if err := syscall.Stat(filepath.Join(r.Dir, name), &file); err != nil || file.Uid != relayUser {
			t.Errorf("%s has mode %o and user %d, %v; want user %d", name, file.Mode, file.Uid, err, relayUser)
		}
	}
}
