//go:build slow

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// statusMachine is a script that turns a mount namespace into a machine with several users. nobody runs
// the relay service, and daemon a relay of its own. The group adm has the number 4.
const statusMachine = `set -eu
mount -t tmpfs none /run
mount -t tmpfs none "$ROOT"
mkdir -p "$ROOT/run/systemd/system" "$ROOT/run/holdmail" /run/state /run/daemon /run/full /run/readonly
cp "$HOLDMAIL" /run/program
chown 65534:65534 "$ROOT/run/holdmail" /run/state
chown 1:1 /run/daemon
export ARCHON_BIND_ADDRESS=127.0.0.1 HOLDMAIL_ONION_LISTEN=off
unset XDG_STATE_HOME
# These replace the shell, and are therefore called in a pipe or in the background.
nobody() { exec setpriv --reuid 65534 --regid 65534 --groups 65534,4 "$@"; }
daemon() { export HOME=/run/daemon; exec setpriv --reuid 1 --regid 1 --clear-groups "$@"; }
member() { export HOME=/run/daemon; exec setpriv --reuid 1 --regid 1 --groups 4 "$@"; }
status() { /run/program status --env-file /run/none 2>&1 | grep -E "^(address|holdmail)" || true; }
user_status() { "$1" /run/program status --env-file /run/none 2>&1 | grep -E "^(address|holdmail)" || true; }
# begin starts a relay and waits until it answers.
begin() {
	port=$1; shift
	ARCHON_DIDCOMM_PORT=$port "$@" 2> /run/log &
	relay=$!
	until ARCHON_DIDCOMM_PORT=$port /run/program selftest > /dev/null 2>&1; do kill -0 $relay; sleep 0.1; done
}
end() { kill $relay; wait $relay; }

echo "= the service"
begin "$PORT" nobody env RUNTIME_DIRECTORY="$ROOT/run/holdmail" STATE_DIRECTORY=/run/state /run/program serve
service=$relay
status
echo "= another user"
user_status daemon
echo "= another user with a relay"
begin "$OTHER_PORT" daemon /run/program serve
user_status daemon
end
echo "= root, who has no relay"
status
relay=$service
end

echo "= a group"
begin "$PORT" nobody env RUNTIME_DIRECTORY="$ROOT/run/holdmail" STATE_DIRECTORY=/run/state HOLDMAIL_CONTROL_GROUP=4 /run/program serve
user_status daemon
user_status member
end

mount -t tmpfs -o nr_inodes=1 none /run/full
mount -t tmpfs -o ro none /run/readonly
for folder in full readonly; do
	echo "= $folder"
	begin "$PORT" env HOLDMAIL_DATA=/run/$folder.data HOLDMAIL_CONTROL=/run/$folder/s /run/program serve
	end
	grep -o "level=WARN.*" /run/log | grep -v "a reboot loses the mail" # /run is in memory
done
`

func TestStatusFindsTheRelayOfEachUser(t *testing.T) {
	t.Parallel()
	watchSource()
	port, other := porttest.Reserved(t), porttest.Reserved(t)
	cmd := newMachine(t, statusMachine)
	cmd.Env = append(os.Environ(), "HOLDMAIL="+binary, "ROOT="+machineRoot, "PORT="+port, "OTHER_PORT="+other)
	got, err := cmd.CombinedOutput()
	service, own := "address      127.0.0.1:"+port+"\n", "address      127.0.0.1:"+other+"\n"
	denied := "holdmail: the relay at " + machineRoot + "/run/holdmail/control.sock belongs to another user: run this as root (sudo), or see HOLDMAIL_CONTROL_GROUP\n"
	const warned = `level=WARN msg="holdmail status cannot reach this relay, because its socket cannot be opened; HOLDMAIL_CONTROL sets another path" socket=`
	want := "= the service\n" + service +
		"= another user\n" + denied +
		"= another user with a relay\n" + own +
		"= root, who has no relay\n" + service +
		"= a group\n" + denied + service +
		"= full\n" + warned + "/run/full/s cause=\"bind: no space left on device\"\n" +
		"= readonly\n" + warned + "/run/readonly/s cause=\"bind: read-only file system\"\n"
	if err != nil || strings.TrimSpace(string(got)) != strings.TrimSpace(want) {
		t.Errorf("%v\ngot\n%s\nwant\n%s", err, got, want)
	}
}
