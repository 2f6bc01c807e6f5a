package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"regexp"
	"strconv"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/systemd"
)

// Install runs holdmail pull for a user: as a service of the machine if root calls it, and otherwise as the user's own
// service. At most one of the two is on afterwards.
func Install(ctx context.Context, name string) error {
	account, err := user.Lookup(name)
	if err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	switch {
	case os.Geteuid() == 0:
		return installSystemPull(ctx, account, program)
	case account.Uid != strconv.Itoa(os.Geteuid()):
		return fmt.Errorf("only root can set up the service for another user: run sudo %s setup --pull %s", program, name)
	}
	return installUserPull(ctx, account, program)
}

// installSystemPull replaces the user's own service, which stays on if the new one does not start. Without a service to go
// back to, one that does not start stays enabled and tries again.
func installSystemPull(ctx context.Context, account *user.User, program string) error {
	system, err := findPullService(ctx, pullUnit())
	if err != nil {
		return err
	}
	if system.masked {
		return errors.New("the service is masked, so systemd refuses to start it: run sudo systemctl unmask holdmail-pull")
	}
	own, err := findUserPull(ctx, account)
	if err != nil {
		return err
	}
	err = own.turnOff(ctx)
	if err == nil {
		err = system.turnOn(ctx, keepUmask(systemd.PullService(account.Username, program), account, system, own))
	}
	switch {
	case err != nil && own.isOn():
		if failed := errors.Join(system.restore(ctx), own.restore(ctx)); failed != nil {
			return fmt.Errorf("%w\nsee sudo journalctl -u holdmail-pull for the cause; the earlier user service of %s could not be restored either: %w", err, account.Username, failed)
		}
		return fmt.Errorf("%w\nsee sudo journalctl -u holdmail-pull for the cause; the user service of %s is as before", err, account.Username)
	case err != nil:
		return fmt.Errorf("%w\nsee sudo journalctl -u holdmail-pull for the cause; once that is fixed, the service starts within half a minute", err)
	case own.isOn():
		fmt.Printf("turned off the user service of %s, which the service of the machine replaces\n", account.Username)
	}
	if former := unitUser(system.text); system.isOn() && former != "" && former != account.Username {
		cli.Warn("the service of the machine runs for one user only, so holdmail pull has stopped for %s; to start it again, that user can run holdmail setup --pull without sudo", former)
	}
	fmt.Println("holdmail pull is running for", account.Username)
	return nil
}

// installUserPull leaves everything as it was if the service does not start.
func installUserPull(ctx context.Context, account *user.User, program string) error {
	system, errSystem := findPullService(ctx, pullUnit())
	own, errOwn := findUserPull(ctx, account)
	switch err := cmp.Or(errSystem, errOwn); {
	case errors.As(err, new(*exec.ExitError)):
		return fmt.Errorf("%w\nwithout D-Bus, only root can reach systemd: run sudo %s setup --pull %s", err, program, account.Username)
	case err != nil:
		return err
	case system.isOn() && unitUser(system.text) == account.Username:
		return keepSystemPull(ctx, system, own)
	case !installed.UserManagerRuns(account):
		return fmt.Errorf("%[1]s has no login session, so systemd cannot start a service of that user: log in as %[1]s, or run sudo %[2]s setup --pull %[1]s", account.Username, program)
	case own.masked:
		return errors.New("the service is masked, so systemd refuses to start it: run systemctl --user unmask holdmail-pull")
	}
	text := own.text // of install.sh, or none beside the unit of a package
	if !paths.Exists(own.program) {
		text = keepUmask(systemd.PullService("", program), account, system, own)
	}
	if err := own.turnOn(ctx, text); err != nil {
		if failed := own.restore(ctx); failed != nil {
			return fmt.Errorf("%w\nundoing the change: %w", err, failed)
		}
		return fmt.Errorf("%w\nnothing was changed; %s doctor home names the next step, and journalctl --user-unit holdmail-pull has the log", err, cli.ProgramName())
	}
	fmt.Println("holdmail pull is running for", account.Username)
	if !linger(ctx, account) {
		fmt.Printf("it runs only while you are logged in; to run it from boot: sudo loginctl enable-linger %s\n", account.Username)
	}
	return nil
}

// keepSystemPull turns off a user's own service beside the service of the machine, which only root can change.
func keepSystemPull(ctx context.Context, system, own pullService) error {
	if err := own.turnOff(ctx); err != nil {
		return err
	}
	if own.isOn() {
		fmt.Println("turned off your user service, because a service of the machine does the same")
	}
	if !system.unit.IsActive(ctx) {
		return errors.New("holdmail pull is a service of the machine, and is not running: run sudo systemctl restart holdmail-pull, and see sudo journalctl -u holdmail-pull")
	}
	fmt.Println("holdmail pull is already running as a service of the machine; after a change of its settings, run sudo systemctl restart holdmail-pull")
	return nil
}

// linger tries to make the services of a user run from boot, and reports whether they do.
func linger(ctx context.Context, account *user.User) bool {
	mark := installed.Path("/var/lib/systemd/linger/" + account.Username)
	if !paths.Exists(mark) {
		// Only some machines allow this without a password. The mark tells.
		_ = exec.CommandContext(ctx, installed.Path("/usr/bin/loginctl"), "--no-ask-password", "enable-linger", account.Username).Run()
	}
	return paths.Exists(mark)
}

// Caller returns the name of the user who runs the program, or who has called sudo. It returns "" if the user has no name.
func Caller() string {
	if name := os.Getenv("SUDO_USER"); name != "" && os.Geteuid() == 0 {
		return name
	}
	account, err := user.Current()
	if err != nil {
		return ""
	}
	return account.Username
}

// keepUmask gives a new unit the umask with which the scripts of a user have run so far, because they may rely on it.
func keepUmask(text string, account *user.User, system, own pullService) string {
	line := regexp.MustCompile(`(?m)^UMask=.*`)
	kept := line.FindString(text)
	switch {
	case unitUser(system.text) == account.Username && (system.isOn() || !own.isOn()):
		kept = cmp.Or(line.FindString(system.text), kept)
	case own.umask != "":
		kept = "UMask=" + own.umask
	case own.isOn():
		kept = "UMask=0077" // the careful choice: systemd does not tell while the user is logged out
	}
	return line.ReplaceAllLiteralString(text, kept)
}
