package pullcmd

import (
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

func TestDoctorHintsAtAServiceThatWaitsForALogin(t *testing.T) {
	account, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	systemd := installed.Path("/run/systemd/system")
	enabled := filepath.Join(os.Getenv("HOME"), ".config/systemd/user/default.target.wants/holdmail-pull.service")
	lingers := installed.Path("/var/lib/systemd/linger/" + account.Username)
	for _, tt := range []struct {
		name  string
		files []string
		want  bool
	}{
		{"a user's service", []string{systemd, enabled}, true},
		{"one that starts at boot", []string{systemd, enabled, lingers}, false},
		{"without a user's service", []string{systemd}, false},
		{"without systemd", []string{enabled}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, file := range tt.files {
				if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
					t.Fatal(err)
				}
				defer os.Remove(file)
			}
			flags, _ := homeWithLosses(t)
			found, err := Check{Flags: flags}.Findings(t.Context(), false)
			got := slices.ContainsFunc(found, func(f doctor.Finding) bool {
				return !f.Wrong() && strings.HasSuffix(f.Hint, "sudo loginctl enable-linger "+account.Username)
			})
			if err != nil || got != tt.want {
				t.Errorf("got %+v, %v; want the hint = %t", found, err, tt.want)
			}
		})
	}
}
