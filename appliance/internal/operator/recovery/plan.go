package recovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// Plan is what a restore writes. All its paths are places of the relay on this machine.
type Plan struct {
	Settings string            // text of the settings file
	Private  bool              // only its owner may read that file
	Config   config.Config     // the values that Settings gives
	Data     wholebackup.Files // the files for Config.DataFolder
	// Surviving reports whether the backup was made from that very folder, by an installation that is gone.
	Surviving bool

	DropIn     string            // the text of a drop-in with limits for the service; "" for none
	Onion      wholebackup.Files // the files for installed.OnionFolder; empty if the backup has no key
	ForReading wholebackup.Files // the files for Relay.ReadingFolder, which a restore does not put into effect

	Moved   []string // sentences about files whose path changes
	NotBack []string // what is not restored, and needs the owner's attention
}

type planner struct {
	Plan
	relay   Relay
	backup  Content
	folder  string            // the data folder
	old     map[string]string // variables of the backup
	present map[string]string // variables on this machine
}

// Plan decides where the content of a backup goes. It changes nothing.
// The error is a *SettingsNotText if the owner must convert the settings first.
func (r Relay) Plan(backup Content) (Plan, error) {
	backup, err := r.withTextSettings(backup)
	if err != nil {
		return Plan{}, err
	}
	return r.plan(backup, (*planner).dataFolder)
}

func (r Relay) plan(backup Content, chooseFolder func(*planner)) (Plan, error) {
	text, ok := backup.Files[settingsEntry]
	if !ok {
		return Plan{}, errors.New("the backup has no settings")
	}
	if err := backup.checkSizes(); err != nil {
		return Plan{}, err
	}
	if _, err := envfile.Parse(settingsEntry, text); err != nil {
		return Plan{}, fmt.Errorf("the backup cannot be used: %w", err)
	}
	p := planner{relay: r, backup: backup, old: installed.FileVariables(string(text)), present: installed.FileVariables(r.Settings),
		Private: backup.Manifest.PrivateSettings}
	p.Data, p.ForReading = wholebackup.Files{}, wholebackup.Files{}
	for _, m := range backup.Manifest.Missing {
		p.note("%s (%s)", m.What, m.Why)
	}
	p.settings(text)
	chooseFolder(&p)
	p.data()
	p.namedFiles()
	p.credential()
	p.onion()
	p.domains()
	if err := p.load(); err != nil {
		return Plan{}, fmt.Errorf("the backup cannot be used here: %w", err)
	}
	p.Private = p.Private || hasPassword(p.Settings) // it may have been in another file
	p.unit()
	return p.Plan, nil
}

// maxSettingsBytes limits the files of a backup that are parsed like settings, which takes many times their size.
const maxSettingsBytes = 1 << 20

// checkSizes returns an error if such a file is too long. envfile.Parse checks the settings file itself.
func (c Content) checkSizes() error {
	for entry, text := range c.Files {
		if len(text) > maxSettingsBytes && (entry == nightlyEntry || entry == credentialEntry || strings.HasPrefix(entry, dropInEntries)) {
			return fmt.Errorf("the backup cannot be used: %q is too long: want at most %d bytes", entry, maxSettingsBytes)
		}
	}
	return nil
}

func (p *planner) note(format string, values ...any) {
	p.NotBack = append(p.NotBack, fmt.Sprintf(format, values...))
}

// ReadingFolder returns where a restore puts the files that only people read.
func (r Relay) ReadingFolder() string {
	return filepath.Join(filepath.Dir(r.SettingsFile), "not-restored")
}

// forReading adds a file for the owner to read, and returns its path.
func (p *planner) forReading(name string, text []byte) string {
	p.ForReading[name] = text
	return filepath.Join(p.relay.ReadingFolder(), name)
}

func (p *planner) load() (err error) {
	environ := []string{"STATE_DIRECTORY=" + p.folder}
	if p.relay.System {
		environ = append(environ, "RUNTIME_DIRECTORY="+installed.RuntimeFolder())
	}
	environ = append(environ, envfile.Variables(p.Settings)...)
	p.Config, _, err = config.Load(config.Flags{}, environ)
	return err
}

// PlanTakeover reads the settings of a user's relay and the files that they name, and plans them for a system service
// without settings, in its default data folder. The plan leaves out the other files of the data folder.
func (r Relay) PlanTakeover() (Plan, error) {
	g := gatherer{relay: r, secrets: true,
		Files:    wholebackup.Files{},
		Manifest: wholebackup.Manifest{DataFolder: r.Config.DataFolder, Paths: map[string]string{}}}
	g.settings()
	for _, f := range namedFiles() {
		if path := r.path(f); path != "" {
			text, err := readAnywhere(path) // this runs with the user's rights, so links may lead anywhere
			g.Manifest.Paths[f.Setting], g.Files[f.Entry] = path, text
			if err != nil {
				g.fail(f.Label, err)
			}
		}
	}
	g.dropIns()
	if err := errors.Join(g.errs...); err != nil {
		return Plan{}, err
	}
	// The user's umask hides the file. The service's is private only for its content, so that commands work without sudo.
	g.Manifest.PrivateSettings = false
	for name, value := range installed.FileVariables(r.Settings) {
		if installed.IsSecret(name, value) {
			g.Manifest.PrivateSettings = true
		}
	}
	service := Relay{System: true, SettingsFile: installed.SystemFile()}
	return service.plan(g.Content, func(p *planner) {
		p.folder = installed.StateFolder()
		p.remove(dataVariable)
	})
}

const dataVariable = "HOLDMAIL_DATA"

// IsStateFolder reports whether a data folder is the one that systemd makes for the service.
func IsStateFolder(folder string) bool {
	return folder == installed.StateFolder() || folder == installed.PrivateFolder()
}

// dataFolder chooses the data folder: the one that is set on this machine, or else the backup's, or else the default.
func (p *planner) dataFolder() {
	m, present := p.backup.Manifest, p.relay.Config.DataFolder
	p.folder = present
	if p.relay.System {
		p.folder = p.serviceFolder()
	}
	if p.relay.System && IsStateFolder(p.folder) {
		p.remove(dataVariable)
	} else {
		p.set(dataVariable, p.folder)
	}
	dataID, installation, err := identity(p.folder)
	p.Surviving = err == nil && dataID == m.DataID && (p.folder != present || installation != m.Installation)
}

// serviceFolder chooses the data folder of the system service. It rejects an empty mount point, where the disk would hide
// the restored mail once it is mounted.
func (p *planner) serviceFolder() string {
	present, old := p.relay.Config.DataFolder, p.backup.Manifest.DataFolder
	entries, err := os.ReadDir(present)
	unmounted := len(entries) == 0 && present == old && paths.MountPoint(present) != p.backup.Manifest.DataDisk
	if err == nil && !unmounted && !IsStateFolder(present) {
		return present
	}
	if IsStateFolder(old) || old == "" {
		return installed.StateFolder()
	}
	folder, err := usableFolder(old, p.backup.Manifest.DataDisk)
	if err != nil {
		p.note("the data folder %s, because %v: the mail is in %s, and holdmail setup --data moves it", old, err, installed.StateFolder())
		return installed.StateFolder()
	}
	return folder
}

var plainPath = lazy.Regexp(`^/[A-Za-z0-9/._+ -]+$`)

// usableFolder resolves the data folder that a backup names. The relay's user will own that folder and everything in it,
// so it must already be a relay's folder, or be a new one in a place for data.
func usableFolder(path, disk string) (string, error) {
	existing, rest := paths.SplitExisting(path)
	folder := filepath.Join(existing, rest)
	if !plainPath().MatchString(path) || !plainPath().MatchString(folder) || sharedPath().MatchString(folder) {
		return "", errors.New("it is not suitable as a data folder")
	}
	if _, _, err := identity(folder); err == nil {
		return folder, nil
	}
	entries, _ := os.ReadDir(folder) // none if it is missing
	switch {
	case paths.MountPoint(folder) != disk || filepath.Dir(rest) != ".":
		return "", errors.New("its disk is not mounted")
	case !forData(folder):
		return "", errors.New("a backup may choose a new folder only below /mnt, /media and /srv, or on a disk for data")
	case len(entries) > 1 || len(entries) == 1 && entries[0].Name() != "lost+found":
		return "", errors.New("it contains other files")
	}
	return folder, nil
}

var (
	diskPath   = lazy.Regexp(`^/(mnt|media|srv)/`)
	systemPath = lazy.Regexp(`^/(bin|boot|dev|etc|home|lib[^/]*|opt|proc|root|run|sbin|snap|sys|tmp|usr|var)(/|$)`)
	sharedPath = lazy.Regexp(`^/(dev|proc|run|sys|tmp|var/tmp)(/|$)`)
)

// forData reports whether a resolved folder is a usual place for data, where no program looks for settings or code.
func forData(folder string) bool {
	return diskPath().MatchString(folder) || !systemPath().MatchString(folder) && paths.MountPoint(folder) != "/"
}
