package command

import (
	"cmp"
	"fmt"
	"runtime"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/upgrade"
	"github.com/holdmail/holdmail/appliance/status"
)

// guesses has the advice for commands that other programs have, and holdmail lacks.
var guesses = map[string]func() string{
	"start": func() string {
		return relayOrPull("to start", relayHere().Service("start"), service.StartCommand(), "holdmail pull")
	},
	"restart": func() string {
		return relayOrPull("to restart", relayHere().Service("restart"), service.RestartCommand(), status.ByHand.Service("restart"))
	},
	"stop": func() string {
		return relayOrPull("to stop", relayHere().Service("stop"), pullStop(), status.ByHand.Service("stop"))
	},
	"log":  func() string { return logAdvice() + "\nto see the webhooks that have arrived: holdmail hook log" },
	"logs": logAdvice,
	"link": func() string {
		return "to see the link with which anybody can write to you: holdmail identity show --link"
	},
	"whoami":      func() string { return "to see your address: holdmail identity show" },
	"upgrade":     upgradeAdvice,
	"update":      upgradeAdvice,
	"uninstall":   upgrade.Removal,
	"hook add":    func() string { return "to create a hook: holdmail hook new NAME" },
	"config list": func() string { return "to see the settings: " + relayHere().Command("config show") },
}

// explainGuess returns an error that says what to type if args begin with one of the guesses, and otherwise nil.
func explainGuess(args []string) error {
	for n := range min(len(args), 2) {
		guess := strings.Join(args[:n+1], " ")
		if advice := guesses[guess]; advice != nil {
			return fmt.Errorf("there is no command %q\n%s", guess, advice())
		}
	}
	return nil
}

func logAdvice() string {
	const byHand = "look at its output, where you started it"
	return relayOrPull("to see the log of", cmp.Or(relayHere().Log(), byHand), pullLog(), byHand)
}

// relayOrPull returns a line of advice for the relay, for holdmail pull or for both, depending on what this machine runs.
func relayOrPull(purpose, relay, pullService, pullByHand string) string {
	how, hasPull, pull := relayHere(), pullLog() != "", pullByHand
	hasRelay := how == status.Container || installed.HowAt("") != ""
	if hasPull {
		pull = pullService
	}
	subject := " the relay: "
	if how == "" {
		subject = " the relay, on a machine with its service: "
	}
	relay, pull = purpose+subject+relay, purpose+" the webhook receiver: "+pull
	switch {
	case runtime.GOOS != "linux", hasPull && !hasRelay:
		return pull
	case hasRelay && !hasPull:
		return relay
	}
	return relay + "\n" + pull
}

// relayHere returns how this machine's relay is installed. Only its socket shows a relay that runs by hand beside systemd.
func relayHere() status.Installation { return cmp.Or(installed.HowAt(""), installed.How()) }

// upgradeAdvice reads the version when it is called, and not when the package starts.
func upgradeAdvice() string { return upgrade.Linked{Version: version, CommitTime: commitTime}.Advice() }
