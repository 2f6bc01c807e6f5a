package main

import (
	"context"
	"os"
	"os/exec"
	"strings"

	"github.com/holdmail/holdmail/appliance"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// serviceSettings is part of each command that needs the settings of the relay service.
type serviceSettings struct {
	EnvFile string `default:"/etc/holdmail/holdmail.env" placeholder:"FILE" help:"Settings file of the service; the default is ${default}."`
}

// environ returns the environment of the service, according to its settings file. The file overrides the
// environment of this command.
func (s serviceSettings) environ() ([]string, error) {
	text, err := durable.TextFile{Path: s.EnvFile}.Read()
	environ := os.Environ()
	if os.Getenv("RUNTIME_DIRECTORY") == "" && cli.Exists(cli.SystemdRuns) {
		environ = append(environ, "RUNTIME_DIRECTORY=/run/holdmail", "STATE_DIRECTORY=/var/lib/holdmail") // as systemd sets them for the service
	}
	return append(environ, config.Variables(text)...), err
}

// stoppedRelay returns the settings of the relay on this machine that is not running. For root that is the
// service, unless root has mail of its own.
func (s serviceSettings) stoppedRelay() (config.Config, error) {
	own, _, err := config.Load(config.Flags{}, os.Environ())
	if err != nil || os.Geteuid() != 0 || appliance.HasMail(own) {
		return own, err
	}
	environ, err := s.environ()
	if err != nil {
		return own, err
	}
	service, _, err := config.Load(config.Flags{}, environ)
	return service, err
}

// serviceFailure returns why the service of the relay failed, as systemctl status shows it. It returns ""
// if the service did not fail, and without systemd.
func serviceFailure(ctx context.Context) (reason string) {
	out, err := exec.CommandContext(ctx, "systemctl", "show", "--property=Result,StatusText", "holdmail").Output()
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(out)) {
		if line == "Result=success\n" {
			return ""
		}
		if text, ok := strings.CutPrefix(line, "StatusText="); ok {
			reason = strings.TrimSpace(text)
		}
	}
	return reason
}
