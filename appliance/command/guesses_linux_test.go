package command

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
)

func TestAGuessGetsTheCommandsOfThisInstallation(t *testing.T) {
	const (
		systemd    = "/run/systemd/system/any"
		system     = "/etc/systemd/system/holdmail.service"
		user       = "/home/.config/systemd/user/holdmail.service"
		systemPull = "/etc/systemd/system/holdmail-pull.service"
		userPull   = "/home/.config/systemd/user/default.target.wants/holdmail-pull.service"
	)
	type advice map[string][]string
	for _, tt := range []struct {
		name  string
		files []string
		want  advice
	}{
		{"the machine's service", []string{systemd, system, "/etc/holdmail/holdmail.env"}, advice{
			"start": {": sudo systemctl start holdmail"}, "restart": {": sudo systemctl restart holdmail"},
			"logs -f": {": sudo journalctl -u holdmail"}, "config list": {": sudo holdmail config show"},
			"stop": {": sudo systemctl stop holdmail"}, "log": {": sudo journalctl -u holdmail", ": holdmail hook log"},
		}},
		{"a user's relay and pull", []string{systemd, user, userPull, "/home/.config/holdmail/holdmail.env"}, advice{
			"restart":     {": systemctl --user restart holdmail", ": systemctl --user restart holdmail-pull"},
			"logs":        {": journalctl --user-unit holdmail", ": journalctl --user-unit holdmail-pull"},
			"stop":        {": systemctl --user stop holdmail", ": systemctl --user stop holdmail-pull"},
			"config list": {": holdmail config show"},
		}},
		{"a home computer", []string{systemd, systemPull}, advice{
			"start": {": sudo systemctl restart holdmail-pull"}, "logs": {": sudo journalctl -u holdmail-pull"},
			"stop": {": sudo systemctl stop holdmail-pull"},
		}},
		{"no service", []string{systemd}, advice{"start": {"with its service: sudo systemctl start holdmail", ": holdmail pull"}}},
		{"no systemd", nil, advice{
			"start": {"holdmail serve, with your usual flags", ": holdmail pull"},
			"stop":  {"relay: Ctrl-C or kill", "receiver: Ctrl-C or kill"},
			"logs":  {"relay: look at its output, where you started it", "receiver: look at its output, where you started it"},
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			defer func(root string) { installed.Root = root }(installed.Root)
			installed.Root = t.TempDir()
			t.Setenv("HOME", installed.Path("/home"))
			t.Setenv("XDG_CONFIG_HOME", "")
			for _, file := range tt.files {
				writeUnit(t, installed.Path(file), "User="+service.Caller()+"\n")
			}
			for guess, endings := range tt.want {
				wantAdvice(t, guess, endings...)
			}
		})
	}
}
