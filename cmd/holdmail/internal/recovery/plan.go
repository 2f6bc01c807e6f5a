package recovery

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/installed"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
)

// Plan is what a restore writes. All its paths are places of the relay on this machine.
type Plan struct {
	Settings string        // text of the settings file
	Private  bool          // only its owner may read that file
	Config   config.Config // according to Settings
	Data     whole.Files   // by their names in Config.DataFolder
	// Surviving reports whether the backup was made from that very folder, by an installation that is gone.
	Surviving bool

	DropIn     string      // with limits for the service; "" for none
	Onion      whole.Files // for installed.OnionFolder; empty if the backup has no key
	ForReading whole.Files // for Relay.ReadingFolder: what a restore does not put into effect

	Moved   []string // sentences about files whose path changes
	NotBack []string // what is not restored, and needs the owner's attention
}

type planner struct {
	Plan
	relay   Relay
	backup  Content
	folder  string            // for data
	old     map[string]string // variables of the backup
	present map[string]string // variables on this machine
}

// Plan decides where the content of a backup goes. It changes nothing.
func (r Relay) Plan(backup Content) (Plan, error) { return r.plan(backup, (*planner).dataFolder) }

func (r Relay) plan(backup Content, chooseFolder func(*planner)) (Plan, error) {
	text, ok := backup.Files[settingsEntry]
	if !ok {
		return Plan{}, errors.New("the backup has no settings")
	}
	if err := backup.checkSizes(); err != nil {
		return Plan{}, err
	}
	if _, err := config.ParseFile(settingsEntry, text); err != nil {
		return Plan{}, fmt.Errorf("the backup cannot be used: %w", err)
	}
	p := planner{relay: r, backup: backup, old: installed.FileVariables(string(text)), present: installed.FileVariables(r.Settings)}
	p.Private = backup.Manifest.PrivateSettings
	p.Data, p.ForReading = whole.Files{}, whole.Files{}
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

// checkSizes returns an error if such a file is too long. config.ParseFile checks the settings file itself.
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
	environ = append(environ, config.Variables(p.Settings)...)
	p.Config, _, err = config.Load(config.Flags{}, environ)
	return err
}
