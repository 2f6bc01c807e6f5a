//go:build slow

package e2e

import (
	"os"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// backupMachine is a script that turns a mount namespace into a machine on which nobody runs the relay. The
// members of the group adm, which has the number 4, may see its status.
const backupMachine = `set -eu
mount -t tmpfs none /run
mkdir -p /run/holdmail /run/state /run/backups
chown 65534:65534 /run/holdmail /run/state
cp "$HOLDMAIL" /run/program
export ARCHON_BIND_ADDRESS=127.0.0.1 HOLDMAIL_DATA=/run/state HOLDMAIL_CONTROL=/run/holdmail/s HOLDMAIL_CONTROL_GROUP=4
begin() {
	setpriv --reuid 65534 --regid 65534 --groups 65534,4 /run/program serve 2> /run/log &
	relay=$!
	until /run/program selftest > /dev/null 2>&1; do kill -0 $relay; sleep 0.1; done
}

begin
echo "= a member of the group"
setpriv --reuid 1 --regid 1 --groups 4 /run/program status | grep -o "^last backup.*"
setpriv --reuid 1 --regid 1 --groups 4 /run/program backup - 2>&1 | head -c 200
echo "= root"
/run/program backup /run/backups 2> /dev/null | grep -o "^[^ ]*"
/run/program restore /run/backups/holdmail-0001.db 2>&1 || true
kill $relay; wait $relay
/run/program restore /run/backups/holdmail-0001.db | grep -o "^restored"
stat -c "%u:%g %a" /run/state/holdmail.db
begin
kill $relay; wait $relay
`

func TestOnlyTheOwnerOfARelayCanBackItUp(t *testing.T) {
	t.Parallel()
	watchSource()
	cmd := newMachine(t, backupMachine)
	cmd.Env = append(os.Environ(), "HOLDMAIL="+binary, "ARCHON_DIDCOMM_PORT="+porttest.Reserved(t))
	got, err := cmd.CombinedOutput()
	const want = `= a member of the group
last backup  none: see holdmail backup --help
holdmail: only root and the user of the relay can do this
= root
/run/backups/holdmail-0001.db
holdmail: /run/state/holdmail.db: already in use by another process: stop the relay first (Ctrl-C or kill)
restored
65534:65534 600
`
	if err != nil || string(got) != want {
		t.Errorf("%v\ngot\n%s\nwant\n%s", err, got, want)
	}
}
