// Package localtor asks a Tor on this machine which configuration is in force, and edits the relay's block in the text of
// a torrc.
//
// It writes no file, and starts no Tor that runs on. It does not know the relay's settings, nor whether a running Tor has
// read its torrc.
package localtor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// SystemTorrc is the configuration file of the Tor that the machine runs as a service.
const SystemTorrc = "/etc/tor/torrc"

// These paths are from Debian's package.
const (
	instances        = "/etc/tor/instances"
	systemDefaults   = "/usr/share/tor/tor-service-defaults-torrc"
	instanceDefaults = systemDefaults + "-instances"
)

// askTimeout limits one run of Tor, which may wait for a disk that hangs.
const askTimeout = 30 * time.Second

// ErrUnknown means that Tor is not installed, or has given no verdict.
var ErrUnknown = errors.New("it is not possible to ask Tor about its configuration")

// Rejection is Tor's refusal of a configuration.
type Rejection struct {
	Reason string // Tor's warnings and errors, on one line

	unlogged bool // The program has failed without a line of Tor's log, as it does if it cannot start.
}

func (r *Rejection) Error() string { return r.Reason }

// Tor is a Tor on this machine, which need not be running.
type Tor struct {
	Torrc string
}

// All returns the Tors that the machine can run as services: the default one, and then Debian's instances.
func All() []Tor {
	all := []Tor{{installed.Path(SystemTorrc)}}
	files, _ := filepath.Glob(installed.Path(instances + "/*/torrc")) // the pattern is valid
	for _, file := range files {
		all = append(all, Tor{file})
	}
	return all
}

// IsDefault reports whether this is the machine's default Tor.
func (t Tor) IsDefault() bool {
	return t.Torrc == SystemTorrc || paths.Same(t.Torrc, SystemTorrc)
}

// Instance returns the name that tor-instance-create has given this Tor, or "".
func (t Tor) Instance() string {
	file, _ := filepath.Abs(t.Torrc) // after an error, the path matches nothing
	if folder := filepath.Dir(file); filepath.Base(file) == "torrc" && filepath.Dir(folder) == installed.Path(instances) {
		return filepath.Base(folder)
	}
	return ""
}

// Defaults returns the text of the defaults file with which the machine starts this Tor, or "".
func (t Tor) Defaults() string {
	var text []byte // only Debian has these files
	switch {
	case t.Instance() != "":
		text, _ = os.ReadFile(instanceDefaults)
	case t.IsDefault():
		text, _ = os.ReadFile(systemDefaults)
	}
	if text == nil {
		text, _ = os.ReadFile(SystemTorrc + "-defaults") // Tor reads it unless it is given another
	}
	return strings.ReplaceAll(string(text), "@@NAME@@", t.Instance())
}

// IsInstalled reports whether the machine has the program.
func IsInstalled() bool {
	_, err := exec.LookPath("tor")
	return err == nil
}

// InForce returns the configuration that Tor takes from its files. The error is a *Rejection or ErrUnknown.
func (t Tor) InForce(ctx context.Context) (Config, error) {
	text, err := os.ReadFile(t.Torrc)
	if err != nil {
		return Config{}, ErrUnknown
	}
	// Tor corrects the mode of its data folder even when it only checks, so it gets one that does not exist.
	c, err := t.ask(ctx, string(text), "--DataDirectory", "/nonexistent/holdmail")
	if r, ok := errors.AsType[*Rejection](err); ok && (r.unlogged || r.isForLackOfRights()) {
		return Config{}, ErrUnknown
	}
	c.DataDir = ""
	return c, err
}

// Try returns the configuration that would be in force with this text in the torrc. The error is a *Rejection, also
// if this process lacks the rights for the check, or ErrUnknown.
func (t Tor) Try(ctx context.Context, text string) (Config, error) { return t.ask(ctx, text) }

func (t Tor) ask(ctx context.Context, text string, options ...string) (Config, error) {
	q := question{torrc: text, defaults: t.Defaults(), options: options}
	err := q.verify(ctx)
	if r, ok := errors.AsType[*Rejection](err); ok {
		// Without a User line, Tor runs as the user who starts it, and that user owns its folders.
		if q.as = r.ownerOfFolders(); q.as != nil {
			err = q.verify(ctx)
		}
	}
	if err != nil {
		return Config{}, err
	}
	dump, err := q.dump(ctx)
	if err != nil {
		return Config{}, ErrUnknown
	}
	if dump == "" && strings.Contains(text, "\nHiddenServiceDir ") { // the program does not answer as Tor does
		return Config{}, ErrUnknown
	}
	c := parse(dump)
	if c.User == "" && q.as != nil {
		c.User = q.as.Username
	}
	return c, nil
}

// question is a configuration for Tor to judge.
type question struct {
	torrc    string
	defaults string // "" leaves the choice of the file to Tor
	options  []string
	as       *user.User // nil is the user of this process
}

func (q question) verify(ctx context.Context) error {
	out, err := q.run(ctx, "--verify-config", "--hush")
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		log := out + string(exit.Stderr)
		return &Rejection{Reason: cmp.Or(complaints(log), err.Error()), unlogged: !logPrefix().MatchString(log)}
	}
	if err != nil {
		return ErrUnknown
	}
	return nil
}

// dump returns the options that differ from Tor's built-in values. Tor's short dump leaves out what the defaults file has
// set, and its full dump crashes with TestingTorNetwork.
func (q question) dump(ctx context.Context) (string, error) {
	dump, err := q.run(ctx, "--dump-config", "short")
	if err != nil || q.defaults == "" {
		return dump, err
	}
	q.torrc, q.defaults = q.defaults, "\n"
	defaults, err := q.run(ctx, "--dump-config", "short")
	overridden := "\n" + dump
	for line := range strings.Lines(defaults) {
		if name, _, _ := strings.Cut(line, " "); !strings.Contains(overridden, "\n"+name+" ") {
			dump += line
		}
	}
	return dump, err
}

// run returns Tor's standard output. Tor gets both texts from memory.
func (q question) run(ctx context.Context, command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "tor", append(append(command, "-f", "-"), q.options...)...)
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(q.torrc, "\r", "") + "\n") // Tor drops carriage returns only from files
	cmd.WaitDelay = time.Second
	if q.defaults != "" {
		file, err := inMemory(q.defaults)
		if err != nil {
			return "", err
		}
		defer file.Close()
		cmd.ExtraFiles = []*os.File{file}
		cmd.Args = append(cmd.Args, "--defaults-torrc", "/proc/self/fd/3")
	}
	if q.as != nil {
		uid, _ := strconv.ParseUint(q.as.Uid, 10, 32) // on Linux, package user returns only numbers
		gid, _ := strconv.ParseUint(q.as.Gid, 10, 32)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
		cmd.Env = append(os.Environ(), "HOME="+q.as.HomeDir)
	}
	out, err := cmd.Output()
	return string(out), err
}

// inMemory returns a file with a text. Tor takes its defaults only from a regular file.
func inMemory(text string) (*os.File, error) {
	fd, err := unix.MemfdCreate("defaults", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("creating a file in memory: %w", err)
	}
	file := os.NewFile(uintptr(fd), "defaults")
	if _, err := file.WriteString(text); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

var (
	logPrefix   = lazy.Regexp(`(?m)^.*?\[(warn|err)\] `)
	ownedByUser = lazy.Regexp(`is not owned by this user \(root, 0\) but by \S+ \((\d+)\)`)
	lacksRights = lazy.Regexp(`Permission denied|is not owned by this user|Could not open|Unable to open|Error reading included`)
	cannotSetID = lazy.Regexp(`Error setting (groups|configured|.*[ug]id)|Problem with User value`)
)

// complaints returns Tor's log on one line, without times and without the lines that explain nothing.
func complaints(log string) string {
	var all []string
	for line := range strings.Lines(log) {
		line = logPrefix().ReplaceAllString(strings.TrimSpace(line), "")
		if line != "" && !strings.HasPrefix(line, "Reading config failed") && !strings.HasPrefix(line, "You are running Tor as root") {
			all = append(all, line)
		}
	}
	return terminal.Line(strings.Join(all, " "))
}

// ownerOfFolders returns the user to whom Tor's folders belong, if Tor has refused to use them as root. Otherwise it
// returns nil.
func (r *Rejection) ownerOfFolders() *user.User {
	match := ownedByUser().FindStringSubmatch(r.Reason)
	if match == nil || os.Geteuid() != 0 {
		return nil
	}
	owner, _ := user.LookupId(match[1]) // an unknown user leaves the rejection as it is
	return owner
}

// isForLackOfRights reports whether Tor might accept the configuration when the machine starts it.
func (r *Rejection) isForLackOfRights() bool {
	return cannotSetID().MatchString(r.Reason) || os.Geteuid() != 0 && lacksRights().MatchString(r.Reason)
}
