package datacmd

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

const ownersSetting = "HOLDMAIL_MAILBOXES"

// changes returns the settings for the new folder, and notes for the operator. If the folder is taken over from another
// relay, its list of owners takes effect.
func (m move) changes(takenOver bool) (set map[string]string, notes []string) {
	set = m.movedSettings()
	for _, name := range slices.Sorted(maps.Keys(set)) {
		what, path := name, set[name]
		if f, ok := m.fileInURL(name); ok { // the note omits the URL, which may contain a password
			what, set[name] = f.Parameter+" in "+name, f.WithPath(m.variables()[name], path)
		}
		notes = append(notes, fmt.Sprintf("%s is now %s%s", what, path, socketNote(name)))
	}
	set[dataSetting] = m.newPath(".")
	if set[dataSetting] == installed.StateFolder() {
		set[dataSetting] = ""
	}
	list := ownersIn(m.to)
	switch {
	case list == "" || m.settings.Config.Mailboxes.Closed():
	case takenOver && list == ownersName && m.variables()[ownersSetting] == "":
		set[ownersSetting] = m.newPath(list)
		state := "so the relay is closed"
		if hasEveryone(filepath.Join(m.to, list)) {
			state = "but its * leaves the relay OPEN to everybody"
		}
		notes = append(notes, fmt.Sprintf("The folder has a list of owners, %s: %s is now %s", state, ownersSetting, set[ownersSetting]))
	default:
		notes = append(notes, fmt.Sprintf("The relay is OPEN to everybody, although the folder has a list of owners. To close it: sudo holdmail config set %s",
			terminal.ShellWord(ownersSetting+"="+m.newPath(list))))
	}
	return set, notes
}

// hasEveryone reports whether a list of owners contains *, by asking it about a DID that nobody would list.
func hasEveryone(list string) bool {
	text, _ := owners.ReadFile(list) // the relay reports a list that cannot be read
	all, _ := owners.Parse(text)
	return all.Keeps("did:example:stranger")
}

func socketNote(variable string) string {
	switch variable {
	case "HOLDMAIL_ONION_LISTEN":
		return "; run sudo holdmail tor --write, so that Tor finds it"
	case "HOLDMAIL_LISTEN_UNIX", "HOLDMAIL_PAGE":
		return "; change the programs that connect to it"
	}
	return ""
}

// variables returns the values of the variables in the settings file.
func (m move) variables() map[string]string {
	file, _ := envfile.Read(m.relay.File) // planMove has read it
	all := map[string]string{}
	for _, variable := range m.settings.Environ {
		name, value, _ := strings.Cut(variable, "=")
		if _, ok := file.Lookup(name); ok {
			all[name] = value
		}
	}
	return all
}

// fileInURL returns the row for the file that a parameter of the URL in a variable names, if there is one.
func (m move) fileInURL(variable string) (relayfile.File, bool) {
	for _, f := range relayfile.All() {
		if f.Setting == variable && f.Parameter != "" && f.Path(m.settings.Config, nil) != "" {
			return f, true
		}
	}
	return relayfile.File{}, false
}

// namedPaths is like variables, but replaces a URL that names a file by the path of that file.
func (m move) namedPaths() map[string]string {
	all := m.variables()
	for name := range all {
		if f, ok := m.fileInURL(name); ok {
			all[name] = f.Path(m.settings.Config, nil)
		}
	}
	return all
}

// movedSettings returns new paths for the variables that lead into the old folder, and for those that lead to
// files in systemd's folder, where an earlier move has left them.
func (m move) movedSettings() map[string]string {
	set := map[string]string{}
	for name, path := range m.namedPaths() {
		if name == dataSetting || name == "HOLDMAIL_BASE_PATH" {
			continue
		}
		rest, moved := paths.Below(m.from, path)
		if !moved && filepath.IsAbs(path) {
			rest, moved = paths.Below(m.from, paths.Resolve(path))
		}
		moved = moved && m.from != m.to
		if !moved {
			rest, moved = paths.Below(installed.RealStateFolder(), path)
			moved = moved && !IsServiceData(m.to) && (paths.Exists(path) || paths.Exists(filepath.Join(m.to, rest)))
		}
		if moved {
			set[name] = m.newPath(rest)
		}
	}
	return set
}

// newPath returns how the settings name a file of the new folder.
func (m move) newPath(rest string) string {
	if inner, ok := paths.Below(installed.RealStateFolder(), m.to); ok {
		return filepath.Join(installed.StateFolder(), inner, rest)
	}
	return filepath.Join(m.to, rest)
}

// ownersIn returns the name of a list of owners in a folder, or "".
func ownersIn(folder string) string {
	if _, err := os.Lstat(filepath.Join(folder, ownersName)); err == nil {
		return ownersName
	}
	entries, _ := os.ReadDir(folder) // the relay reports a folder that cannot be read
	for _, e := range entries {
		if !e.Type().IsRegular() || strings.HasPrefix(e.Name(), config.DatabaseName) {
			continue
		}
		if text, err := owners.ReadFile(filepath.Join(folder, e.Name())); err == nil && strings.Contains(string(text), "did:") {
			return e.Name()
		}
	}
	return ""
}
