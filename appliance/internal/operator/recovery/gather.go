package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// Content is everything in a whole backup except the database.
type Content struct {
	Manifest wholebackup.Manifest
	Files    wholebackup.Files
	// NoOnionKey, if not nil, says that the folder which the owner has named lacks the key of the onion address.
	NoOnionKey error
}

// gatherer collects the files of a relay.
type gatherer struct {
	Content
	relay   Relay
	secrets bool
	errs    []error
}

// Gather reads the files of the relay, with or without its secrets. The manifest lists what is missing. After an error the
// content is still worth saving, but lacks a file that the relay needs.
func (r Relay) Gather(secrets bool) (Content, error) {
	g := gatherer{relay: r, secrets: secrets,
		Files:    wholebackup.Files{},
		Manifest: wholebackup.Manifest{DataFolder: r.Config.DataFolder, DataDisk: paths.MountPoint(r.Config.DataFolder), Paths: map[string]string{}}}
	g.settings()
	g.namedFiles()
	g.data()
	g.credential()
	g.dropIns()
	g.onion()
	return g.Content, errors.Join(g.errs...)
}

// secret is the reason that the manifest gives for a part that an unencrypted backup lacks.
const secret = "secret, and the backup is not encrypted"

func (g *gatherer) miss(what, why string) {
	g.Manifest.Missing = append(g.Manifest.Missing, wholebackup.Missing{What: what, Why: why})
}

func (g *gatherer) fail(what string, err error) {
	g.miss(what, err.Error())
	g.errs = append(g.errs, fmt.Errorf("%s: %w", what, err))
}

func (g *gatherer) settings() {
	text := g.relay.Settings
	if !g.secrets {
		text, g.Manifest.Omitted = settingsWithoutSecrets(text)
		for _, name := range g.Manifest.Omitted {
			g.miss("the setting "+name, secret)
		}
	}
	for _, name := range g.relay.Unknown {
		g.Manifest.Omitted = append(g.Manifest.Omitted, name)
		g.miss("the setting "+name, "only the running relay has it: put it into a settings file")
	}
	g.Files[settingsEntry] = []byte(text)
	if file, err := os.Stat(g.relay.SettingsFile); err == nil {
		g.Manifest.PrivateSettings = file.Mode()&0o004 == 0
	}
	if !g.relay.System {
		return
	}
	if text, err := os.ReadFile(installed.Path(NightlyFile)); err == nil {
		g.Files[nightlyEntry] = text
	}
}

// namedFiles adds the files that settings name.
func (g *gatherer) namedFiles() {
	for _, f := range namedFiles() {
		path := g.relay.path(f)
		if path == "" {
			continue
		}
		g.Manifest.Paths[f.Setting] = path
		text, err := g.relay.read(path)
		switch {
		case !g.secrets && (f.Secret || bytes.Contains(text, []byte("PRIVATE KEY"))):
			g.miss(f.Label, secret)
		case err != nil:
			g.fail(f.Label, err)
		case !g.secrets && f.Setting == ownersVariable:
			owners, err := durable.DecodeText(text)
			if err != nil {
				g.fail(f.Label, fmt.Errorf("%s: %w", path, err))
				continue
			}
			list, hadURLs := ownersWithoutURLs(owners)
			g.Files[f.Entry] = list
			if hadURLs {
				g.miss("the notification URLs of the owners", secret)
			}
		default:
			g.Files[f.Entry] = text
		}
	}
}

// read reads a file that a setting names. Inside the relay's own folders it follows no link out of them, because the relay
// could point one at a file that only root may read.
func (r Relay) read(path string) ([]byte, error) {
	if folder, name, ok := r.ownFolder(path); ok {
		return readIn(folder, name)
	}
	if name, ok := paths.CutFolder(installed.Path(credentialFolder), path); ok {
		return r.credential(name)
	}
	return readAnywhere(path)
}

// data adds the files that the relay keeps in its data folder.
func (g *gatherer) data() {
	folder := g.relay.Config.DataFolder
	for _, f := range dataFiles() {
		if f.Secret {
			g.addSecrets(f.Label, dataEntries, folder, f.Name)
		} else if text, err := readIn(folder, f.Name); err == nil { // the relay needs only the secret ones
			g.Files[f.Entry] = text
		}
	}
}

// addSecrets adds a file, or everything below a subfolder. It reports whether all of it is in the backup.
func (g *gatherer) addSecrets(what, entries, folder, name string) bool {
	if _, err := os.Lstat(filepath.Join(folder, name)); errors.Is(err, fs.ErrNotExist) || folder == "" {
		return false
	}
	if !g.secrets {
		g.miss(what, secret)
		return false
	}
	files, err := readTree(folder, name)
	for name, text := range files {
		g.Files[entries+name] = text
	}
	if err != nil {
		g.fail(what, err)
	}
	return err == nil
}

func (g *gatherer) credential() {
	const what = "the setup codes for webhooks"
	text, err := g.relay.credential(credentialName)
	switch {
	case errors.Is(err, errNoCredential):
	case err != nil:
		g.fail(what, err)
	default:
		g.Files[credentialEntry] = text
	}
}

// dropIns adds the drop-ins that somebody has written by hand. Without secrets, it adds the lines that a restore uses.
func (g *gatherer) dropIns() {
	for _, path := range g.relay.DropIns {
		name := filepath.Base(path)
		if installed.DropIn(name).IsGenerated() || !strings.HasSuffix(filepath.Dir(path), "holdmail.service.d") {
			continue
		}
		text, err := readAnywhere(path)
		if err != nil {
			g.fail("the drop-in "+name, err)
			continue
		}
		if !g.secrets {
			if !allMadeAnew(string(text)) {
				g.miss("the drop-in "+name, "it may be "+secret)
			}
			text = []byte(limitsIn(string(text)))
		}
		g.Files[dropInEntries+name] = text
	}
}

// secretValue matches a URL with a user or a query, and a value to which another line is joined.
var secretValue = lazy.Regexp(`://.*[@?]|=`)

// settingsWithoutSecrets returns the settings that are certainly not secret, and the names of the others. It drops
// comments and unknown variables, which may contain old or misspelt secrets.
func settingsWithoutSecrets(text string) (public string, omitted []string) {
	all, known := installed.FileVariables(text), config.Names()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		value := all[name]
		looksSecret := secretValue().MatchString(value) && name != ownersVariable
		switch {
		case value == "":
		case installed.IsSecret(name, value) || !slices.Contains(known, name) || looksSecret:
			omitted = append(omitted, name)
		default:
			public = envfile.SetVariable(public, name, value)
		}
	}
	return public, omitted
}

// hasPassword reports whether settings have a secret, or a URL or a proxy with a user or a query.
func hasPassword(settings string) bool {
	for name, value := range installed.FileVariables(settings) {
		if installed.IsSecret(name, value) {
			return true
		}
		if (strings.Contains(value, "://") || strings.HasSuffix(strings.ToUpper(name), "_PROXY")) && strings.ContainsAny(value, "@?") {
			return true
		}
	}
	return false
}

// ownersWithoutURLs returns a list of owners without its comments and URLs, and reports whether it had URLs.
func ownersWithoutURLs(text string) (list []byte, urls bool) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) > 0 && (fields[0] == "*" || strings.HasPrefix(fields[0], "did:")) {
			list = append(list, fields[0]+"\n"...)
			urls = urls || len(fields) > 1 && !strings.HasPrefix(fields[1], "#")
		}
	}
	return list, urls
}

// Summary names the parts of the relay that a backup has.
func (c Content) Summary() string {
	parts := []string{"the settings"}
	if c.Manifest.HasDatabase() {
		parts = append(parts, fmt.Sprintf("the mail (messages: %d)", c.Manifest.Messages))
	}
	has := func(prefix, what string) {
		for name := range c.Files {
			if strings.HasPrefix(name, prefix) {
				parts = append(parts, what)
				return
			}
		}
	}
	for _, f := range slices.Concat(namedFiles(), dataFiles()) {
		if f.Needed {
			has(f.Entry, f.Label)
		}
	}
	has(credentialEntry, "the setup codes for webhooks")
	has(onionEntries, "the key of "+c.Manifest.Onion)
	return strings.Join(parts, ", ")
}
