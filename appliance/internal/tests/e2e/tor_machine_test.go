//go:build slow

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// torMachine is a script that turns a mount namespace into a machine of its own: a
// copy of this machine's /etc without the files of its relay, and a service manager that
// records its commands. Its Tor names the service when it first reads its torrc.
const torMachine = `set -eu
mount --bind "$PLACE/etc" /etc
mount -t tmpfs none /run
mount -t tmpfs none "$ROOT"
mkdir -p "$ROOT/run/systemd/system" "$ROOT/run/holdmail" "$ROOT/etc/holdmail" "$ROOT/etc/systemd/system" "$ROOT/usr"
touch "$ROOT/etc/systemd/system/holdmail.service"
mount -t tmpfs none /var/lib/tor
chown debian-tor: /var/lib/tor
# The kernel has AppArmor, whose tools are not installed.
mount -t tmpfs none /sys/kernel
mkdir -p /sys/kernel/security/apparmor /etc/apparmor.d/local
touch /etc/apparmor.d/system_tor
[ ! -e /sbin/apparmor_parser ] || mount --bind /dev/null /sbin/apparmor_parser
echo "ARCHON_DIDCOMM_PORT=$PORT" > "$ROOT/etc/holdmail/holdmail.env"
ln -s "$PLACE/bin" "$ROOT/usr/bin"
for run in first second third; do
	echo "= $run" | tee -a "$PLACE/told"
	env -u HOME -u XDG_STATE_HOME "$HOLDMAIL" tor --write --socks "$SOCKS" --wait 1 2>&1 && exit 1
	echo "= after $run"; ls "$ROOT/etc/systemd/system/holdmail.service.d"; cat "$ROOT/etc/holdmail/holdmail.env"
done
kill "$(cat "$PLACE/relay")"
echo = dropin; cat "$ROOT/etc/systemd/system/holdmail.service.d/tor.conf"
echo = torrc; tail -n 5 /etc/tor/torrc
echo = settings; cat "$ROOT/etc/holdmail/holdmail.env"
`

// torManager is the service manager. It fails to start the relay the first time.
// Afterwards it succeeds, and runs what the unit's drop-in says.
const torManager = `#!/bin/sh
echo "systemctl $*"  >> "$PLACE/told"
case "$*" in
"reload-or-restart tor"*)
	[ ! -e /var/lib/tor/holdmail ] || exit 0
	mkdir -m 700 /var/lib/tor/holdmail
	echo pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion > /var/lib/tor/holdmail/hostname
	chown -R debian-tor: /var/lib/tor/holdmail
	;;
"restart holdmail")
	mkdir "$PLACE/tried" 2> /dev/null && exit 1
	[ -e "$ROOT/etc/systemd/system/holdmail.service.d/tor.conf" ] || exit 0 # nothing calls the relay with its old settings
	export NOTIFY_SOCKET= RUNTIME_DIRECTORY="$ROOT/run/holdmail" STATE_DIRECTORY="$PLACE/state" $(cat "$ROOT/etc/holdmail/holdmail.env")
	"$HOLDMAIL" serve > "$PLACE/log" 2>&1 &
	echo $! > "$PLACE/relay"
	until [ -S "$ROOT/run/holdmail/onion.sock" ]; do kill -0 $! || exit 1; done
	$(sed -n s/^ExecStartPost=-+//p "$ROOT/etc/systemd/system/holdmail.service.d/tor.conf")
esac
`

// The relay does not start in the first run, and gets its old settings back. After
// the second run, only Tor's SOCKS port is missing, and each run reports it. All changes are
// there, and were made once.
func TestTorCommandUsesTheServiceManager(t *testing.T) {
	t.Parallel()
	watchSource()
	place := t.TempDir()
	command(t, "bash", "-o", "pipefail", "-c", `tar -cC / --exclude 'holdmail*' etc | tar -xpC "$0"`, place)
	if err := os.Mkdir(filepath.Join(place, "bin"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := writeProgram(filepath.Join(place, "bin", "systemctl"), []byte(torManager)); err != nil {
		t.Fatal(err)
	}
	port, socks := porttest.Reserved(t), porttest.Closed(t)
	cmd := newMachine(t, torMachine)
	cmd.Env = append(os.Environ(), "PLACE="+place, "HOLDMAIL="+binary, "ROOT="+machineRoot, "PORT="+port, "SOCKS="+socks)
	text, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	for _, want := range []string{
		"wrote /etc/tor/torrc\n",
		"the relay does not start: systemctl restart holdmail: exit status 1\n",
		"the old settings are back, and the relay runs with them\n= after first\nARCHON_DIDCOMM_PORT=" + port + "\n= second\n",
		"= after second\ntor.conf\n",
		"unchanged " + machineRoot + "/etc/holdmail/holdmail.env\nunchanged " + machineRoot + "/etc/systemd/system/holdmail.service.d/tor.conf\n",
		"unchanged /etc/tor/torrc\n",
		"= third\n",
		"no program listens at " + socks + ", Tor's SOCKS port",
		"= dropin\n# By holdmail tor --write: Tor, whose group this is, may open the relay's socket.\n[Service]\nExecStartPost=-+chgrp --no-dereference debian-tor " + machineRoot + "/run/holdmail/onion.sock\n",
		"\nHiddenServiceDir /var/lib/tor/holdmail\nHiddenServicePort 80 unix:" + machineRoot + "/run/holdmail/onion.sock\nHiddenServiceExportCircuitID haproxy\n# holdmail: end\n",
		"= settings\nARCHON_DIDCOMM_PORT=" + port + "\nARCHON_DIDCOMM_TOR_PROXY=" + socks + "\nHOLDMAIL_ONION_NAME=pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion\n",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	told, err := os.ReadFile(filepath.Join(place, "told"))
	const toTor, toRelay = "systemctl reload-or-restart tor@default.service\n", "systemctl daemon-reload\nsystemctl restart holdmail\n"
	const askWhy = "systemctl show --property=Result,StatusText,SubState,ExecMainStatus holdmail\n"
	want := "= first\n" + toTor + toRelay + askWhy + toRelay + "= second\n" + toTor + toRelay + "= third\n" + toTor
	if string(told) != want || err != nil {
		t.Errorf("the service manager was told\n%s%v\nwant\n%s", told, err, want)
	}
}

func TestTorIsToldWhenTheMachineHasOnlyIPv6(t *testing.T) {
	t.Parallel()
	for routes, want := range map[string]bool{
		"ip -6 route add default dev lo":                              true,
		"ip -6 route add default dev lo; ip route add default dev lo": false,
		"true": false,
	} {
		cmd := newPenPal(t, "HOLDMAIL_ONION_LISTEN=127.0.0.1:4237").command("tor", "--service-dir", t.TempDir())
		stdout, stderr, _ := outcomeOf(t, onMachine([]string{"unshare", "--net", "sh", "-ec", "ip link set lo up; " + routes + `; exec "$@"`, "sh"}, cmd))
		if !strings.Contains(stdout, "HiddenServiceDir") || strings.Contains(stdout, "ClientUseIPv4 0\nClientUseIPv6 1\n") != want {
			t.Errorf("after %q, want the lines for IPv6: %v\n%s%s", routes, want, stdout, stderr)
		}
	}
}
