package relaycmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/home/homecmd"
	"github.com/holdmail/holdmail/appliance/internal/home/pullcmd"
	"github.com/holdmail/holdmail/appliance/internal/home/upgrade"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/torcmd"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// Doctor finds out what is wrong with the relay on this machine, or with this home computer.
type Doctor struct {
	homecmd.Doctor
	relaycli.RelaySocket
}

// Run prints the findings in the order in which to act on them. It returns an error if anything is wrong.
func (d Doctor) Run(ctx context.Context, program upgrade.Linked) error {
	// A home computer usually has no relay of its own.
	home := d.What == "home" || d.What == "all" && d.HasSettings()
	var relay homecmd.RelayReport
	if d.What != "home" {
		r, err := d.relay(ctx)
		if err != nil {
			return err
		}
		if r.socket != "" || !home || paths.Exists(d.Installation().File) {
			relay = &r
		}
	}
	return d.Report(ctx, home, relay, program)
}

// relay checks the relay on this machine.
func (d Doctor) relay(ctx context.Context) (relayReport, error) {
	used := ""
	snapshot, err := relaycli.AskRelay(ctx, d.Sockets(), func(ctx context.Context, socket string) (status.Snapshot, error) {
		used = socket
		return control.Examine(ctx, socket)
	})
	if err == nil {
		return d.running(ctx, used, snapshot), nil
	}
	if !errors.Is(err, relaycli.ErrNoRelay) {
		return relayReport{}, cli.Interrupted(ctx, err)
	}
	// No relay answers. Wrong settings are then a finding, since they are the likeliest reason.
	relay := d.Installation()
	loaded, invalid := relay.Load()
	if invalid != nil && !errors.Is(invalid, config.ErrInvalid) {
		return relayReport{}, cli.AsRoot(invalid)
	}
	c := loaded.Config
	stopped := relaydoctor.StoppedRelay{
		File:         relay.File,
		Invalid:      invalid,
		Address:      net.JoinHostPort(c.BindAddress, strconv.Itoa(int(c.Port))),
		Failure:      relay.Failure(ctx),
		Installation: d.Candidates().How(),
	}
	if installed.ParseVariables(loaded.Environ).Has("HOLDMAIL_DATA") {
		stopped.Folder = c.DataFolder
	}
	var database []doctor.Finding
	if invalid == nil && c.Engine == "bolt" {
		verdicts, stuck := unlessStuck("the database", func() []doctor.Finding { return checkDatabase(ctx, c.DataFolder) })
		database = append(verdicts, stuck...)
	}
	if len(database) > 0 && strings.Contains(stopped.Failure, config.DatabaseName) { // the service has given the same verdict
		stopped.Failure = ""
	}
	names := readNames(relay, control.Settings{})
	return relayReport{found: slices.Concat(fileProblems(loaded), database, doctor.InFile(relay.File, relaydoctor.Stopped(stopped)), names.Hints, atBoot(relay))}, nil
}

// maxInspection is how long doctor may hold the database of a relay that is not running.
const maxInspection = hang.ReadLimit / 2

// unlessStuck returns the result of a check that reads files. If their disk hangs, it returns a problem in stuck that names
// what was to be checked. Nothing can end the check then, so it is left behind.
func unlessStuck[T any](what string, check func() T) (found T, stuck []doctor.Finding) {
	found, answered := new(hang.Latest[T]).Call(hang.ReadLimit, check)
	if !answered {
		return found, []doctor.Finding{{Text: what + " cannot be checked, because a disk does not answer", Do: "check that disk, and look for errors in the output of sudo dmesg"}}
	}
	return found, nil
}

// checkDatabase returns the verdict on the database of a relay that is not running, if there is one. No relay can start
// meanwhile, so it gives up on a large file.
func checkDatabase(ctx context.Context, folder string) []doctor.Finding {
	ctx, cancel := context.WithTimeout(ctx, maxInspection)
	defer cancel()
	file := filepath.Join(folder, config.DatabaseName)
	err := bolt.Inspect(ctx, file)
	if err == nil {
		err = boltfile.Judge(ctx, file, boltfile.Store, unix.Access(file, unix.W_OK))
	}
	found := doctor.Finding{Kind: "cannot-start", Key: "cannot-start"}
	if v, ok := errors.AsType[*boltfile.Verdict](err); ok {
		found.Text, found.Do = "the relay cannot use "+file+": "+v.Evidence, v.Remedy
	} else if _, refused := errors.AsType[*bolt.Refusal](err); refused && !errors.Is(err, fs.ErrPermission) { // this user is not the relay's
		found.Text, found.Do = err.Error(), "correct that, or restore a backup"
	} else {
		return nil
	}
	return []doctor.Finding{found}
}

// running checks the relay that has answered at a socket.
func (d Doctor) running(ctx context.Context, socket string, s status.Snapshot) relayReport {
	relay, settings := settingsOfRunning(ctx, d.RelaySocket, socket)
	checkBackupTimer(ctx, s.BackupUnit)
	risks, stuck := unlessStuck("the folder of the nightly backups", func() []durable.Risk { return backupRisks(s) })
	s.Risks = append(s.Risks, risks...)
	checks, torStuck := withTor(ctx, socket, s.Tor, checkRunning(ctx, s))
	stuck = append(stuck, torStuck...)
	inForce, _ := control.InForce(ctx, socket) // the other checks go on without the settings
	names := readNames(relay, inForce)
	found := slices.Concat(settings, checks, stuck, names.Hints, names.OpenOne(ctx, s.Endpoint, checks))
	return relayReport{
		found:     append(doctor.InFile(relay.File, found), atBoot(relay)...),
		dismissed: s.Dismissed, socket: socket, partial: stuck != nil,
	}
}

// backupRisks checks the folder of the nightly backups, which the relay's sandbox may hide from it.
func backupRisks(s status.Snapshot) []durable.Risk {
	if s.BackupUnit == nil || !s.BackupUnit.Enabled {
		return nil
	}
	n, err := recovery.ReadNightly()
	if errors.Is(err, fs.ErrNotExist) {
		n.Folder = installed.Path(recovery.UnitFolder)
	}
	r, _ := durable.RiskAt(n.Folder, "the backups", "run sudo holdmail setup --backups FOLDER with a folder on a disk")
	if n.Folder == "" || !r.Memory {
		return nil
	}
	return []durable.Risk{r}
}

// checkRunning repeats the relay's own checks, calls its addresses, and adds the owners' DIDs. The result includes the
// dismissed findings.
func checkRunning(ctx context.Context, s status.Snapshot) []doctor.Finding {
	shown := relaydoctor.Check(s)
	s.Dismissed = nil
	found := relaydoctor.Check(s)
	for _, f := range shown { // a dismissed problem may have hidden these
		if f.Wrong() && !slices.Contains(found, f) {
			found = append(found, f)
		}
	}
	for _, p := range s.Problems {
		i := slices.IndexFunc(found, func(f doctor.Finding) bool { return f.Kind == p.Kind && f.Subject == p.Subject })
		if i >= 0 && len(p.Owners) > 0 {
			found[i].Do += ": " + strings.Join(p.Owners, ", ")
		}
	}
	checked := doctor.Finding{Text: "these checks are from " + s.Time.Local().Format("2006-01-02 15:04 MST")}
	return slices.Concat(found, relaydoctor.Address(ctx, s), []doctor.Finding{checked})
}

// withTor adds to the findings of the relay at a socket what only the Tor of this machine knows. If a disk hangs, it
// returns a finding in stuck.
func withTor(ctx context.Context, socket string, t *status.Tor, found []doctor.Finding) (all, stuck []doctor.Finding) {
	if t == nil || t.Name == "" && !t.HidesIP {
		return found, nil
	}
	circuits := flagtype.Switch(true)
	running, _ := control.InForce(ctx, socket) // the other checks go on without the settings
	for _, s := range running.Values {
		if s.Name == "HOLDMAIL_ONION_CIRCUITS" {
			_ = circuits.UnmarshalText([]byte(s.Value)) // the relay has accepted it
		}
	}
	all, stuck = unlessStuck("Tor's configuration", func() []doctor.Finding {
		return torcmd.Examine(ctx, *t, bool(circuits), slices.Clone(found))
	})
	if stuck != nil {
		return found, stuck
	}
	return all, nil
}

// relayReport is the result of checking a relay.
type relayReport struct {
	found     []doctor.Finding // includes the dismissed findings
	dismissed doctor.Dismissed
	socket    string // "" if the relay is not running
	partial   bool   // a check was not made, and no finding has its key
}

// Shown returns the findings without what is dismissed.
func (r relayReport) Shown() []doctor.Finding { return r.dismissed.Apply(r.found) }

// Dismiss has the relay dismiss all that can be dismissed. Earlier dismissals stay, because a check may have been unable
// to find their problems.
func (r *relayReport) Dismiss(ctx context.Context) error {
	if r.socket == "" {
		return errors.New("the relay keeps what is dismissed, and is not running: start it first")
	}
	all := pullcmd.WithDismissed(r.standing(ctx), doctor.Dismiss(r.found))
	unsaved, err := control.Dismiss(ctx, r.socket, all)
	if err != nil && len(doctor.Dismiss(r.Shown())) == 0 { // nothing new was to be dismissed, so a user with read access gets no error
		return nil
	}
	if err != nil {
		return fmt.Errorf("dismissing at the relay: %w%s", cli.Interrupted(ctx, err), sudoAdvice())
	}
	if unsaved != "" {
		cli.Warn("a restart of the relay may undo this, because it cannot be saved: %s", terminal.Line(unsaved))
	}
	r.dismissed = all
	return nil
}

func sudoAdvice() string {
	if os.Geteuid() == 0 {
		return ""
	}
	return "; try it with sudo"
}

// EndDismissals makes the dismissed checks that work count again.
func (r relayReport) EndDismissals(ctx context.Context) {
	if len(r.dismissed.Standing(r.found)) < len(r.dismissed) {
		_, _ = control.Dismiss(ctx, r.socket, r.standing(ctx)) // this fails for a user with read access, and the next check tries again
	}
}

// standing returns the relay's dismissals without the checks that have passed. It asks the relay again, because the checks
// may have taken minutes, and another command may have dismissed more.
func (r relayReport) standing(ctx context.Context) doctor.Dismissed {
	all := maps.Clone(r.dismissed)
	if s, err := control.Status(ctx, r.socket); err == nil {
		all = s.Dismissed
	}
	if r.partial {
		return all
	}
	failing := r.dismissed.Standing(r.found)
	maps.DeleteFunc(all, func(key string, _ time.Time) bool {
		_, wasDismissed := r.dismissed[key]
		_, fails := failing[key]
		return wasDismissed && !fails
	})
	return all
}
