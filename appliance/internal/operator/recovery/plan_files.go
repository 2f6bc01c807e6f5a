package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/durable"
)

// entries returns the files in a folder of the backup.
func (p *planner) entries(folder string) wholebackup.Files {
	files := wholebackup.Files{}
	for entry, text := range p.backup.Files {
		if name, ok := strings.CutPrefix(entry, folder); ok {
			files[name] = text
		}
	}
	return files
}

func (p *planner) data() {
	p.Data = p.entries(dataEntries)
	maps.DeleteFunc(p.Data, func(name string, _ []byte) bool {
		// Only a name without an extension is a folder.
		return !slices.ContainsFunc(dataFiles(), func(f relayfile.File) bool {
			if filepath.Ext(f.Name) == "" {
				return strings.HasPrefix(name, f.Name+"/")
			}
			return name == f.Name
		})
	})
}

// namedFiles puts the files that settings name into the data folder, and points the settings there.
func (p *planner) namedFiles() {
	for _, f := range namedFiles() {
		if f.Parameter != "" {
			p.fileInURL(f)
			continue
		}
		was := p.backup.Manifest.Paths[f.Setting]
		text, saved := p.backup.Files[f.Entry]
		if was == "" && (f.Setting != ownersVariable || !p.lostOwners()) {
			if f.Setting != ownersVariable {
				p.remove(f.Setting)
			}
			continue
		}
		name, wasOwn := p.nameFor(f, was)
		switch {
		case p.stays(f, was, text, saved):
			p.set(f.Setting, was)
		case saved || f.Setting == ownersVariable: // without its list, a closed relay takes mail for nobody
			path := filepath.Join(p.folder, name)
			p.Data[name] = text
			p.set(f.Setting, path)
			if !wasOwn && was != "" {
				p.Moved = append(p.Moved, fmt.Sprintf("%s: %s is now %s; a program that renews it must write there", f.Setting, was, path))
			}
		default:
			p.remove(f.Setting)
			p.note("the setting %s=%s, because its file is not in the backup", f.Setting, was)
		}
	}
}

// fileInURL restores the file that a parameter of the Redis URL names. The parameter is redirected to the data folder even
// if the backup lacks the file: otherwise a forged backup could choose a file for root to read at the next backup.
func (p *planner) fileInURL(f relayfile.File) {
	url := installed.FileVariables(p.Settings)[f.Setting]
	was := f.Path(config.Config{Engine: "redis", RedisURL: url}, nil)
	text, saved := p.backup.Files[f.Entry]
	name, wasOwn := p.nameFor(f, was)
	path := filepath.Join(p.folder, name)
	switch {
	case was == "" && saved: // an unencrypted backup omits the URL, and the owner must enter it again
		p.Data[name] = text
		return
	case was == "", !saved && url == p.present[f.Setting], p.stays(f, was, text, saved):
		return
	case !saved:
		p.note("%s, because it is not in the backup: copy %s to %s", f.Label, was, path)
	default:
		p.Data[name] = text
		if !wasOwn {
			p.Moved = append(p.Moved, fmt.Sprintf("%s in %s: %s is now %s", f.Parameter, f.Setting, was, path))
		}
	}
	p.set(f.Setting, f.WithPath(url, path))
}

// lostOwners reports whether a relay had a list of owners, although the backup does not say where.
func (p *planner) lostOwners() bool {
	if value := p.old[ownersVariable]; value != "" {
		return strings.ContainsAny(value, "/~$") && !strings.HasPrefix(value, "did:")
	}
	return slices.Contains(p.backup.Manifest.Omitted, ownersVariable) && p.present[ownersVariable] == ""
}

// stays reports whether the relay on this machine already uses a file at its old path, and should keep it. A certificate
// here may be newer than the backup.
func (p *planner) stays(f relayfile.File, was string, text []byte, saved bool) bool {
	if was == "" || p.relay.path(f) != was {
		return false
	}
	present, err := p.relay.read(was)
	_, _, own := p.relay.ownFolder(was)
	return err == nil && (!saved || !own && (f.Setting != ownersVariable || slices.Equal(present, text)))
}

var (
	plainName = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9_.+@-]{0,99}$`)
	takenName = lazy.Regexp(`^(holdmail\.|backup\.|lost\+found$)|\.sock$`) // the names in relayfile.All are taken too
)

// nameFor returns the name for a file in the data folder. A file that was in that folder keeps its name, unless the name
// is unsafe or belongs to another file.
func (p *planner) nameFor(f relayfile.File, was string) (name string, wasOwn bool) {
	for _, folder := range []string{p.backup.Manifest.DataFolder, installed.StateFolder(), installed.PrivateFolder()} {
		name, ok := paths.CutFolder(folder, was)
		_, used := p.Data[name]
		ofOther := slices.ContainsFunc(relayfile.All(), func(other relayfile.File) bool { return other != f && other.Name == name })
		if ok && plainName().MatchString(name) && !takenName().MatchString(name) && !used && !ofOther {
			return name, true
		}
	}
	return f.Name, false
}

// credential turns the setup codes of a systemd credential into a setting, which needs no drop-in.
func (p *planner) credential() {
	saved, ok := p.backup.Files[credentialEntry]
	if !ok || p.old[setupVariable] != "" {
		return
	}
	text, _ := durable.DecodeText(saved) // a file that is not text has no code
	setups, err := seal.ParseSetups(text)
	if err != nil || len(setups) == 0 {
		p.note("the setup codes for webhooks, because the credential has none that is valid: see %s", p.forReading(credentialName, saved))
		return
	}
	var codes []string
	for _, s := range setups {
		codes = append(codes, s.Code())
	}
	p.set(setupVariable, strings.Join(codes, ","))
	p.Private = true
}

func (p *planner) onion() {
	const variable = "HOLDMAIL_ONION_NAME"
	service := p.entries(onionEntries)
	maps.DeleteFunc(service, func(name string, _ []byte) bool {
		return filepath.Dir(name) != "." && filepath.Dir(name) != onionClients
	})
	name := nameOf(service)
	switch {
	case name != "":
		p.Onion = service
		p.set(variable, name)
	case p.present[variable] != "":
		p.set(variable, p.present[variable]) // The present name was given out, wherever its key is.
	}
	// A name that the backup's settings did not have comes with a proxy, or the relay would not hide.
	const proxy = "ARCHON_DIDCOMM_TOR_PROXY"
	if now := installed.FileVariables(p.Settings); now[variable] != "" && p.old[variable] == "" && now[proxy] == "" {
		p.set(proxy, cmp.Or(p.present[proxy], "127.0.0.1:9050"))
	}
}
