//go:build !linux

package homecmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/atlogin"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/home/settings"
	"github.com/holdmail/holdmail/storage/durable"
)

// Setup writes the definition that runs holdmail pull from this user's login. The user turns it on.
type Setup struct {
	Pull bool `help:"Check the settings in ${folder}pull.env, write the definition of the service, and print the command that turns it on. The service runs \"holdmail pull --service\", which writes its output to pull.log in ${state}."`
}

func (s Setup) Run(command *kong.Context) error {
	if !s.Pull {
		return cli.ErrRelayOnly
	}
	if os.Geteuid() == 0 {
		return errors.New("the service runs as your own user while you are logged in: run this command without sudo")
	}
	program, errProgram := os.Executable()
	home, errHome := os.UserHomeDir()
	file, errFile := service.File()
	log, errLog := serviceLog()
	if err := errors.Join(errProgram, errHome, errFile, errLog); err != nil {
		return err
	}
	definition, err := service.Definition(program, home)
	if err != nil {
		return err
	}
	if err := checkAsService(command.Kong, home); err != nil {
		return fmt.Errorf("the service would not start: %w", err)
	}
	replaces := service.IsDefined()
	if err := errors.Join(log.Create(), durable.MakeFolder(filepath.Dir(file))); err != nil {
		return err
	}
	if err := durable.ReplaceFile(file, definition, 0o600); err != nil {
		return err
	}
	fmt.Printf("Wrote the definition of the service to %s\n", file)
	if replaces {
		fmt.Printf("It replaces an earlier definition. If the service is on, first turn it off with\n    %s\n", service.TurnOffCommand())
	}
	const format = "%s\n    %s\nOnce it has started, run %s doctor home to see whether it works.\nThe service writes its log to %s. At %d MiB, that file becomes pull.log.old.\n"
	_, err = fmt.Printf(format, service.HowToTurnOn, service.TurnOnCommand(file), cli.ProgramName(), log, atlogin.MaxLog>>20)
	return err
}

// checkAsService takes the first steps of holdmail pull, in the folder and with the settings that the service will have.
// It makes no connection.
func checkAsService(parser *kong.Kong, home string) error {
	if err := errors.Join(settings.DropEnvironment(), os.Chdir(home)); err != nil {
		return err
	}
	line, err := parser.Parse([]string{"pull"})
	if err != nil {
		return err
	}
	return line.Selected().Target.Interface().(pullcmd.Pull).CheckStart()
}

// serviceLog does not depend on the settings, because it must take their errors.
func serviceLog() (atlogin.Log, error) {
	folder, err := settings.Settings{}.UsualState()
	return atlogin.Log(filepath.Join(folder, "pull.log")), err
}

// LogCommand returns the command that shows the log of the service, or "" if there is no service. PowerShell has cat too.
func LogCommand() string {
	log, err := serviceLog()
	if err != nil || !service.IsDefined() {
		return ""
	}
	return "cat " + terminal.ShellWord(string(log))
}

// AsService returns the exit code of pull, which it calls with its output in the log of the service.
func AsService(ctx context.Context, pull func(context.Context) int) (code int) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	service.StopWith(stop)
	log, err := serviceLog()
	if err == nil {
		err = log.Capture(func() {
			slog.New(slog.NewTextHandler(os.Stderr, nil)).Info("holdmail pull starts") // gives a time to errors at the start
			code = pull(ctx)
		})
	}
	if err != nil {
		return cli.Fail(err)
	}
	return code
}
