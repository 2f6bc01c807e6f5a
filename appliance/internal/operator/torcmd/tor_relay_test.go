package torcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

func TestAnUnusualFileBelongsToTheServiceOnlyIfItsUnitNamesIt(t *testing.T) {
	for path, text := range map[string]string{
		"/run/systemd/system/any.service":      "",
		"/etc/systemd/system/holdmail.service": "",
		"/usr/bin/systemctl":                   "#!/bin/sh\necho EnvironmentFile=" + installed.Path("/srv/service.env") + "\n",
	} {
		path = installed.Path(path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, file := range []string{"/srv/service.env", "/srv/other.env"} {
		s := Setup{Torrc: SystemTorrc, EnvFile: installed.Path(file)}
		relay := s.relay(t.Context())
		if want := strings.Contains(file, "service"); relay.HasService() != want || relay.File != s.EnvFile {
			t.Errorf("%s: the relay has the file %s, and HasService is %t; want %t", file, relay.File, !want, want)
		}
	}
}
