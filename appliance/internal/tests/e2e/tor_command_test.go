//go:build slow

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/tornet"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// One run of "holdmail tor --write" creates an onion service and checks that it
// leads to the relay. A second run changes nothing. Tor runs as its own user. The
// relay's socket belongs to its group, as with the systemd unit.
func TestTorCommandMakesTheRelayReachable(t *testing.T) {
	t.Parallel()
	r, dir, socks := startOnionRelay(t), t.TempDir(), "127.0.0.1:"+porttest.Reserved(t)
	file, settings, service := filepath.Join(dir, "torrc"), filepath.Join(dir, "holdmail.env"), filepath.Join(dir, "service")
	before := startTorNetwork(t) + "User debian-tor\nSocksPort " + socks + "\nDataDirectory " + filepath.Join(dir, "data") + "\nLog notice file " + filepath.Join(dir, "log") + "\n"
	for path, text := range map[string]string{file: before, settings: "HOLDMAIL_ONION_LISTEN=" + r.socket + "\n"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	openToAll(t, filepath.Dir(r.socket))
	openToAll(t, dir)
	command(t, "chown", "debian-tor", dir)
	command(t, "chgrp", "debian-tor", r.socket)
	setUp := func() (*exec.Cmd, *output) {
		out := &output{}
		cmd := exec.CommandContext(t.Context(), binary, "tor", "--write", "--torrc", file, "--service-dir", service, "--env-file", settings, "--socks", socks)
		cmd.Stdout, cmd.Stderr = out, out
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		return cmd, out
	}

	cmd, out := setUp()
	eventually(t, time.Minute, func() (bool, string) {
		text, err := os.ReadFile(file)
		return err == nil && strings.Contains(string(text), "HiddenServiceDir "+service), out.String()
	})
	node, err := tornet.RunFile(file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Stop)
	if err := cmd.Wait(); err != nil {
		t.Fatalf("the command: %v\n%s\nTor:\n%s", err, out, node.Log())
	}
	name := node.AwaitHost(t, service)
	for _, want := range []string{"HiddenServicePort 80 unix:" + r.socket, "HiddenServiceExportCircuitID haproxy", "http://" + name + "/didcomm", "remove the envelope", "PASS"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the command does not say %q:\n%s", want, out)
		}
	}
	if text, err := os.ReadFile(settings); err != nil || !strings.Contains(string(text), "\nARCHON_DIDCOMM_TOR_PROXY="+socks+"\nHOLDMAIL_ONION_NAME="+name+"\n") {
		t.Errorf("the settings are %q, %v; want the name and the proxy in them", text, err)
	}

	cmd, out = setUp()
	if err := cmd.Wait(); err != nil {
		t.Fatalf("the command, again: %v\n%s", err, out)
	}
	for _, want := range []string{"unchanged " + file, "unchanged " + settings, "PASS"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the command, again, does not say %q:\n%s", want, out)
		}
	}
	backups, err := filepath.Glob(file + ".*.bak")
	if err != nil || len(backups) != 1 {
		t.Fatalf("backups are %q, %v; want one", backups, err)
	}
	if text, err := os.ReadFile(backups[0]); err != nil || string(text) != before {
		t.Errorf("the backup is %q, %v; want the torrc as it was", text, err)
	}
}

// openToAll lets every user enter dir and its parent folder.
func openToAll(t testing.TB, dir string) {
	t.Helper()
	for _, folder := range []string{dir, filepath.Dir(dir)} {
		if err := os.Chmod(folder, 0o755); err != nil {
			t.Fatal(err)
		}
	}
}
