//go:build linux

package installed

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/user"
	"path/filepath"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
)

// testRelay is one of the relays that a machine of the tests can have. Its port tells whose settings a choice has read.
type testRelay struct {
	name               string
	file, data, socket string // below Root; file is "" for a relay that is started by hand
	port               int
}

// runningOffset is added to the port that a running relay reports, so that it differs from the port in its file.
const runningOffset = 100

// testMachine has the relays of a machine, whether they are installed or not.
type testMachine struct {
	system, own, named, byHand, elsewhere testRelay
	home, account                         string // these belong to the user of the relay named own
}

// newTestMachine returns an empty machine on which a caller, "user", "root" or "sudo", runs a command.
func newTestMachine(t *testing.T, caller string) testMachine {
	useTemporaryMachine(t)
	short, err := os.MkdirTemp("", "m") // the path of a socket has at most 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(short) })
	Root = short
	account, err := user.LookupId("0") // the only account that every machine has
	if err != nil {
		t.Fatal(err)
	}
	m := testMachine{home: account.HomeDir, account: account.Username}
	for _, name := range append(config.Names(), relayfile.SettingsVariable, "STATE_DIRECTORY", "CREDENTIALS_DIRECTORY") {
		t.Setenv(name, "")
		os.Unsetenv(name)
	}
	callerHome, uid := m.home, 0
	switch caller {
	case "user":
		uid = 1000
	case "sudo":
		callerHome = "/home/of-root"
		t.Setenv("SUDO_USER", m.account)
	}
	t.Setenv("HOME", Root+callerHome)
	geteuid = func() int { return uid }
	t.Cleanup(func() { geteuid = os.Geteuid })

	state := callerHome + "/.local/state/holdmail"
	m.system = testRelay{"system", DefaultFile, "/srv/system", "/run/holdmail/control.sock", 2001}
	m.own = testRelay{"own", m.home + "/.config/holdmail/holdmail.env", "/srv/own", "/srv/own/control.sock", 2002}
	m.named = testRelay{"named", "/srv/named.env", "/srv/named", "/srv/named/control.sock", 2003}
	m.byHand = testRelay{"hand", "", state, state + "/control.sock", 2004}
	m.elsewhere = testRelay{"else", "", "/srv/else", "/srv/else/control.sock", 2005}
	return m
}

// install writes the settings file of a relay, and gives it a database.
func (r testRelay) install(t *testing.T) {
	if r.file != "" {
		put(t, r.file, fmt.Sprintf("HOLDMAIL_DATA=%s\nARCHON_DIDCOMM_PORT=%d\nARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:%[2]d\n", Root+r.data, r.port))
	}
	put(t, r.data+"/"+config.DatabaseName, "")
}

// installService gives the machine systemd, and a relay a unit.
func (m testMachine) installService(t *testing.T, r testRelay) {
	r.install(t)
	put(t, "/run/systemd/system/any.service", "")
	if r.name == "system" {
		put(t, "/etc/systemd/system/holdmail.service", "")
	} else {
		put(t, m.home+"/.config/systemd/user/holdmail.service", "")
	}
}

// run answers at the socket of a relay until the test ends.
func (r testRelay) run(t *testing.T) {
	port := fmt.Sprint(r.port + runningOffset)
	settings := control.Settings{Values: []control.Setting{
		{Name: "ARCHON_DIDCOMM_PORT", Value: port}, {Name: "ARCHON_DIDCOMM_TOR_PROXY", Value: "127.0.0.1:" + port},
	}}
	if r.file != "" {
		settings.File = Root + r.file
	}
	server, err := control.Open(control.Options{
		Socket: Root + r.socket, Settings: settings, Log: slog.New(slog.DiscardHandler),
		Status: func(context.Context) (s status.Snapshot) {
			s.Store.File = filepath.Join(Root, r.data, config.DatabaseName)
			return s
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(t.Context()) })
	t.Cleanup(serving.Wait)
}

var stores = Stores{IsEmpty: engine.IsEmpty, HasMail: server.HasMail}
