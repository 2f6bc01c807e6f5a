package relaycmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/linkcheck"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
)

// settingsOfRunning returns the installation of the relay at a socket, and what is wrong with its settings file.
func settingsOfRunning(ctx context.Context, s relaycli.RelaySocket, socket string) (installed.Relay, []doctor.Finding) {
	running, _ := control.InForce(ctx, socket) // the other checks go on without the settings
	relay, found := s.Candidates().Running(socket, running)
	if !found {
		if own, err := cli.DefaultFile("", "holdmail.env"); err == nil && relay.How() != status.Container {
			relay.File = own
		}
		return relay, monthsOutside(running)
	}
	all, stuck := unlessStuck("the files that the settings name", func() []doctor.Finding { return checkSettings(ctx, relay, running) })
	return relay, slices.Concat(all, stuck, monthsOutside(running))
}

// monthsOutside returns the lifetimes such as 6m that a relay has from its flags or its environment.
func monthsOutside(running control.Settings) (all []doctor.Finding) {
	for _, s := range running.Values {
		isOutside := s.From == config.FromFlag || s.From == config.FromEnvironment
		if _, ambiguous := spelling.UnambiguousAge(s.Value); ambiguous == nil || !isOutside {
			continue
		}
		if err := config.CheckEntered(s.Name, s.Value); err != nil { // a timeout keeps its minutes
			all = append(all, doctor.Finding{Text: err.Error() + "; until then it counts as months", Do: "correct that in the relay's " + s.From + ", and restart the relay"})
		}
	}
	return all
}

// checkSettings compares the settings file of a relay with the settings that are in force.
func checkSettings(ctx context.Context, relay installed.Relay, running control.Settings) []doctor.Finding {
	loaded, err := relay.WithoutCallerEnv().Load()
	if errors.Is(err, fs.ErrPermission) {
		return []doctor.Finding{unreadableSettings(relay.File)}
	}
	if err == nil {
		err = checkNamedFiles(loaded.Config)
		loaded.Problems = append(loaded.Problems, namedFileProblems(loaded)...)
	}
	all := fileProblems(loaded)
	if err != nil {
		return append(all, doctor.Finding{Text: "the relay will not start again: " + err.Error(), Do: "correct " + relay.File})
	}
	all = append(all, mailAtRestart(ctx, loaded.Config)...)
	for _, text := range notInForce(running, loaded.Config) {
		all = append(all, doctor.Finding{Text: text, Do: restartAdvice(relay, running)})
	}
	return all
}

// readNames checks the names of the short links. The flags and the environment of a running relay override its file. Other
// checks report invalid settings, and a disk that hangs.
func readNames(relay installed.Relay, running control.Settings) linkcheck.Names {
	names, _ := unlessStuck("the list of owners", func() linkcheck.Names {
		loaded, err := relay.WithoutCallerEnv().Load()
		if err != nil {
			return linkcheck.Names{}
		}
		return linkcheck.Read(linkcheck.Overridden(loaded, running), relay.How())
	})
	return names
}

func unreadableSettings(file string) doctor.Finding {
	hint := "run sudo holdmail doctor"
	if how := installed.How(); how == status.Container {
		hint = how.Permit(file)
	}
	return doctor.Finding{Text: file + " is not checked, because only root can read it", Hint: hint}
}

// mailAtRestart returns the mail that a restart would leave behind. It must come before the advice to restart.
func mailAtRestart(ctx context.Context, c config.Config) (all []doctor.Finding) {
	next := config.Loaded{Config: c}
	checkRestartKeepsMail(ctx, &next)
	for _, p := range next.Problems {
		all = append(all, doctor.Finding{Text: p, Do: "do that before you restart the relay"})
	}
	for _, w := range next.Warnings {
		all = append(all, doctor.Finding{Text: w, Hint: "after the restart, holdmail doctor counts the mail that is left behind"})
	}
	return all
}

func fileProblems(loaded config.Loaded) (all []doctor.Finding) {
	for _, p := range loaded.Problems {
		do := "correct that line with holdmail config set or an editor, and run holdmail config check"
		if loaded.HasRemedy[p] {
			do = "follow this advice; any other change to the file may leave the mail behind"
		}
		all = append(all, doctor.Finding{Text: p, Do: do})
	}
	return all
}

// notInForce lists the settings whose running value differs from the file.
func notInForce(running control.Settings, now config.Config) (all []string) {
	for _, old := range running.Values {
		i := slices.IndexFunc(now.Settings, func(s config.Setting) bool { return s.Name == old.Name })
		if i < 0 || now.Settings[i].Value == old.Value {
			continue
		}
		s := now.Settings[i]
		switch {
		case strings.HasPrefix(s.From, now.File):
			all = append(all, fmt.Sprintf("%s: %s is %q there, but the relay runs with %q (%s)", s.From, s.Name, s.Value, old.Value, origin(old, now.File)))
		case strings.HasPrefix(old.From, now.File):
			all = append(all, fmt.Sprintf("%s is no longer in %s, but the relay still runs with %q", s.Name, now.File, old.Value))
		}
	}
	return all
}

func origin(s control.Setting, file string) string {
	if strings.HasPrefix(s.From, file) {
		return "from before the change"
	}
	return s.From
}

func restartAdvice(relay installed.Relay, running control.Settings) string {
	if running.File == "" && relay.HasService() {
		return "let the relay read the file itself: its unit needs Environment=" + relayfile.SettingsVariable + "=" + relay.File + "; then " + relay.RestartCommand()
	}
	return relay.RestartCommand() + "; a flag or a variable of the environment overrides the file"
}

// atBoot returns a hint if a user's relay will not start at boot.
func atBoot(relay installed.Relay) []doctor.Finding {
	text, remedy := relay.BootProblem()
	if text == "" {
		return nil
	}
	return []doctor.Finding{{Text: text, Hint: remedy}}
}
