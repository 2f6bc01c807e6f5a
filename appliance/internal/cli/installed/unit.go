//go:build linux

package installed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// Unit is a unit of systemd. It need not exist.
type Unit struct {
	name   string // the name for systemctl, which may omit ".service"
	folder string // the folder for the files that an administrator adds
	ofUser bool
	owner  *syscall.Credential // the user of a user's unit, if root calls systemctl
	env    []string            // more variables for systemctl
}

// SystemUnit returns a unit of the machine, such as holdmail-pull or holdmail-backup.timer.
func SystemUnit(name string) Unit { return Unit{name: name, folder: Path("/etc/systemd/system")} }

// File returns the path of the unit file that install.sh or holdmail writes. A package keeps its own elsewhere.
func (u Unit) File() string {
	if filepath.Ext(u.name) == "" {
		return filepath.Join(u.folder, u.name+".service")
	}
	return filepath.Join(u.folder, u.name)
}

// DropInFile returns the path of a drop-in of the unit.
func (u Unit) DropInFile(name DropIn) string { return filepath.Join(u.File()+".d", string(name)) }

// ReadDropIn returns the text of a drop-in, or "" if there is none.
func (u Unit) ReadDropIn(name DropIn) (string, error) {
	return durable.TextFile{Path: u.DropInFile(name)}.Read()
}

// WriteDropIn replaces a drop-in in one step, or removes it if text is "". It is in force after ReloadFiles.
func (u Unit) WriteDropIn(name DropIn, text string) error {
	return writeUnitFile(u.DropInFile(name), text)
}

// UpdateDropIn gives a drop-in a text, if it has one of those that earlier releases wrote. Any other was edited by the
// owner and stays, with an error until it has the new lines.
func (u Unit) UpdateDropIn(name DropIn, text string, earlier ...string) error {
	old, err := u.ReadDropIn(name)
	if err != nil || old == "" || old == text {
		return err
	}
	if slices.Contains(earlier, old) {
		return u.WriteDropIn(name, text)
	}
	for line := range strings.Lines(text) {
		isNew := slices.ContainsFunc(earlier, func(e string) bool { return !strings.Contains(e, line) })
		if isNew && !strings.Contains(old+"\n", line) {
			return fmt.Errorf("%s stays as you have edited it; add what it lacks of the new text:\n%s", u.DropInFile(name), strings.TrimSpace(text))
		}
	}
	return nil
}

// Write replaces the unit file in one step. It is in force after ReloadFiles.
func (u Unit) Write(text string) error { return writeUnitFile(u.File(), text) }

func writeUnitFile(path, text string) error {
	if text == "" {
		return remove(path)
	}
	// TextFile would create a private folder, and systemctl cat could not show the file to other users.
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return durable.TextFile{Path: path}.Replace(text)
}

// ReloadFiles makes systemd read all unit files and drop-ins again.
func (u Unit) ReloadFiles(ctx context.Context) error { return u.run(ctx, "daemon-reload") }

// Start returns once the unit has started.
func (u Unit) Start(ctx context.Context) error { return u.run(ctx, "start", u.name) }

// Stop returns once the unit has stopped.
func (u Unit) Stop(ctx context.Context) error { return u.run(ctx, "stop", u.name) }

// Restart stops the unit if it is running, and starts it.
func (u Unit) Restart(ctx context.Context) error { return u.run(ctx, "restart", u.name) }

// Reload makes the unit's program read its configuration. It starts a program that is not running.
func (u Unit) Reload(ctx context.Context) error { return u.run(ctx, "reload-or-restart", u.name) }

// Enable makes the unit start with the machine.
func (u Unit) Enable(ctx context.Context) error { return u.run(ctx, "enable", "--quiet", u.name) }

// Disable undoes Enable. It does not stop the unit.
func (u Unit) Disable(ctx context.Context) error { return u.run(ctx, "disable", "--quiet", u.name) }

// ResetStartLimit makes systemd forget how often the unit was started.
func (u Unit) ResetStartLimit(ctx context.Context) {
	_ = u.run(ctx, "reset-failed", u.name) // this fails if the unit was never started
}

// IsEnabled reports whether the unit is set to start by itself.
func (u Unit) IsEnabled(ctx context.Context) bool {
	return u.run(ctx, "is-enabled", "--quiet", u.name) == nil
}

// IsActive reports whether the unit is running.
func (u Unit) IsActive(ctx context.Context) bool {
	return u.run(ctx, "is-active", "--quiet", u.name) == nil
}

// Text returns the unit file with its drop-ins, or "" if systemd does not show them.
func (u Unit) Text(ctx context.Context) string {
	text, _ := u.systemctl(ctx, "cat", u.name)
	return text
}

// Properties are what systemctl show prints. A property that is a list, such as EnvironmentFiles, has several lines.
type Properties map[string][]string

// Value returns the last line of a property, or "".
func (p Properties) Value(name string) string {
	if lines := p[name]; len(lines) > 0 {
		return lines[len(lines)-1]
	}
	return ""
}

// Properties asks systemd for some properties of the unit.
func (u Unit) Properties(ctx context.Context, names ...string) (Properties, error) {
	out, err := u.systemctl(ctx, "show", "--property="+strings.Join(names, ","), u.name)
	p := Properties{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		p[name] = append(p[name], value)
	}
	return p, err
}

func (u Unit) run(ctx context.Context, args ...string) error {
	_, err := u.systemctl(ctx, args...)
	return err
}

func (u Unit) systemctl(ctx context.Context, args ...string) (string, error) {
	if u.ofUser {
		args = append([]string{"--user"}, args...)
	}
	cmd := exec.CommandContext(ctx, systemctlProgram(), args...)
	if u.owner != nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: u.owner}
		cmd.Dir, cmd.Env = "/", []string{fmt.Sprint("XDG_RUNTIME_DIR=/run/user/", u.owner.Uid)}
	}
	cmd.Env = append(cmd.Environ(), u.env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w\n%s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}

// UserUnit returns a unit of a user, who need not be logged in. Without a session the unit has no Properties, and can only
// be enabled and disabled. Only root can reach the unit of another user.
func UserUnit(owner *user.User, name string) (Unit, error) {
	uid, errUID := strconv.ParseUint(owner.Uid, 10, 32)
	gid, errGID := strconv.ParseUint(owner.Gid, 10, 32)
	if err := errors.Join(errUID, errGID); err != nil {
		return Unit{}, err
	}
	u := Unit{name: name, ofUser: true, env: []string{"XDG_RUNTIME_DIR=/run/user/" + owner.Uid}}
	if !UserManagerRuns(owner) {
		u.env = append(u.env, "SYSTEMD_OFFLINE=1")
	}
	if owner.Uid != strconv.Itoa(os.Geteuid()) {
		u.owner = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		u.env = append(u.env, "HOME="+owner.HomeDir)
	}
	folder, err := os.UserConfigDir()
	if err != nil || u.IsOfAnotherUser() {
		folder = Path(filepath.Join(owner.HomeDir, ".config"))
	}
	u.folder = filepath.Join(folder, "systemd/user")
	return u, nil
}

// IsOfAnotherUser reports whether another user controls the unit's files, which root must then leave alone.
func (u Unit) IsOfAnotherUser() bool { return u.owner != nil }

// UserManagerRuns reports whether systemd runs the services of a user.
func UserManagerRuns(owner *user.User) bool {
	return paths.Exists(Path("/run/user/" + owner.Uid + "/systemd/private"))
}

// WantedLink returns the link by which systemctl enable makes a user's service start with that user's systemd.
func (u Unit) WantedLink() string {
	return filepath.Join(u.folder, "default.target.wants", filepath.Base(u.File()))
}

// As returns a user's unit for root, which runs systemctl as that user.
func (u Unit) As(owner *syscall.Credential) Unit {
	u.owner = owner
	return u
}
