package takeover

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/operator/torcmd"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

func TestTheOnionServiceWorksOnAMachineWithOnlyIPv6(t *testing.T) {
	usual := torcmd.IPv6Only
	t.Cleanup(func() { torcmd.IPv6Only = usual })
	t.Setenv("PATH", t.TempDir())
	torrc := installed.Path(torcmd.SystemTorrc)
	for _, folder := range []string{filepath.Dir(torrc), filepath.Dir(installed.SystemFile())} {
		if err := os.MkdirAll(folder, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(torrc, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	var c config.Config
	c.Onion.Listen = "127.0.0.1:4237"
	keys := filepath.Join(t.TempDir(), "keys")
	for _, only := range []bool{true, false} {
		torcmd.IPv6Only = func() bool { return only }
		// Only root may change the service, which is the step after the torrc.
		err := serveOnion(t.Context(), torcmd.Find(t.Context(), c, keys))
		if err != nil && (os.Geteuid() == 0 || !strings.Contains(err.Error(), "run this as root")) {
			t.Fatal(err)
		}
		text, err := os.ReadFile(torrc)
		if err != nil || !strings.Contains(string(text), keys) || strings.Contains(string(text), "ClientUseIPv4 0\nClientUseIPv6 1\n") != only {
			t.Errorf("with IPv6Only = %t, the torrc is (%v):\n%s", only, err, text)
		}
	}
}
