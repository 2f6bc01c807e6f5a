package recovery

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
)

const givenOut = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"

func TestARestoreAddsNoOnionNameWithoutAProxy(t *testing.T) {
	for settings, want := range map[string]string{
		"":                                       "127.0.0.1:9050",
		"ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:1\n": "127.0.0.1:1",
	} {
		p := plan(t, whole.Manifest{}, map[string]string{settingsEntry: settings, onionEntries + onionName: givenOut, onionEntries + onionKey: "key"})
		if p.Config.OnionName != givenOut || p.Config.TorProxy != want {
			t.Errorf("%q becomes %q, want the name and the proxy %s", settings, p.Settings, want)
		}
	}
}

func TestABackupWithoutAnOnionKeyLeavesThePresentAddress(t *testing.T) {
	r := Relay{System: true, SettingsFile: installed.SystemFile(), Config: config.Config{DataFolder: installed.StateFolder()}}
	r.Settings = "HOLDMAIL_ONION_NAME=" + givenOut + "\nARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:1\n"
	const givenUp = "64fuihdmzd7bfou7vq5gc3hpowruge6565wapqt4z6oom5zwrukuh7qd.onion"
	for _, saved := range []string{"", "HOLDMAIL_ONION_NAME=" + givenUp + "\nARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:1\n"} {
		p, err := r.Plan(Content{Files: whole.Files{settingsEntry: []byte(saved)}})
		if err != nil || p.Config.OnionName != givenOut || p.Config.TorProxy != "127.0.0.1:1" {
			t.Errorf("with %q in the backup, the settings become %q, %v; want %q", saved, p.Settings, err, r.Settings)
		}
	}
}
