//go:build slow

package e2e

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

func TestNoSecretIsLeftReadableWithoutAWarning(t *testing.T) {
	t.Parallel()
	for _, disk := range []struct {
		name     string
		mount    func(testing.TB) string
		readable bool
	}{
		{"exFAT", faultdisk.ExFAT, true},
		{"no chmod", faultdisk.Lacks{Chmod: syscall.EPERM}.Mount, false},
		{"no chmod, all files readable", faultdisk.Lacks{Chmod: syscall.EOPNOTSUPP, Permissions: true}.Mount, true},
	} {
		t.Run(disk.name, func(t *testing.T) {
			t.Parallel()
			folder, ann := newFolderIn(t, disk.mount(t)), newPenPal(t)
			check := func(path, said string) {
				t.Helper()
				if strings.Contains(said, path+" is readable by other users") != disk.readable {
					t.Errorf("other users can read %s: %t, but the command says %q", path, disk.readable, said)
				}
			}
			hooks, owners := filepath.Join(folder, "hooks"), filepath.Join(folder, "owners")
			check(hooks, mustRun(t, ann.command("hook", "new", "push", "--hooks", hooks)))
			check(hooks+"-secrets/push", mustRun(t, ann.command("hook", "secret", "push", "--hooks", hooks,
				"--verify", "github", "--secret-file", newTextFile(t, "secret", "swordfish"))))
			check(owners, mustRun(t, ann.command("mailbox", "allow", "did:web:ann.example", "--file", owners, "--notify", "http://127.0.0.1:1/ann")))

			settings := filepath.Join(folder, "relay.env")
			configured := newRelay(t, "HOLDMAIL_ENV_FILE="+settings, "RUNTIME_DIRECTORY=none") // not a service of this machine
			check(settings, mustRun(t, configured.command("config", "set", "HOLDMAIL_HEARTBEAT_URL=http://127.0.0.1:1/secret")))

			redis := redistest.New(t)
			redis.Start(t)
			r := newRelay(t, "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL="+redis.URL, "HOLDMAIL_CONTROL="+filepath.Join(t.TempDir(), "control"))
			r.Dir = folder
			r.start(t)
			r.stop(t)
			check("the data folder", r.log.String())
		})
	}
}
