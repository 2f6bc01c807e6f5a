package recovery

import (
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
)

func TestARestoreAddsNoOnionNameWithoutAProxy(t *testing.T) {
	const name = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"
	for settings, want := range map[string]string{
		"":                                       "127.0.0.1:9050",
		"ARCHON_DIDCOMM_TOR_PROXY=127.0.0.1:1\n": "127.0.0.1:1",
	} {
		p := plan(t, whole.Manifest{}, map[string]string{settingsEntry: settings, onionEntries + onionName: name, onionEntries + onionKey: "key"})
		if p.Config.OnionName != name || p.Config.TorProxy != want {
			t.Errorf("%q becomes %q, want the name and the proxy %s", settings, p.Settings, want)
		}
	}
}
