package config

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/storage/engineinfo"
)

// storeVariables returns the settings that say where the mail is.
func storeVariables() []string {
	return []string{"ARCHON_DIDCOMM_DB", "HOLDMAIL_DATA", "ARCHON_REDIS_URL"}
}

// Store returns where the mail is, for people. Two Configs with the same result name the same store.
func (c Config) Store() string {
	switch c.Engine {
	case "bolt":
		return c.DataFolder
	case "redis":
		return engineinfo.ShownRedisURL(c.RedisURL)
	}
	return c.Engine
}

// keepMail reads the lines that name the store as systemd does, if the relay has used the store that they then name. Older
// versions got their settings only from systemd. It returns the variables that it has changed.
func (s Sources) keepMail(m *merged) (changed map[string]string) {
	if s.IsEmpty == nil {
		return nil
	}
	changed = s.keepMailOf(s.File.Literal[0], m)
	if changed == nil && !slices.Equal(s.File.Literal[0], s.File.Literal[1]) {
		changed = s.keepMailOf(s.File.Literal[1], m)
	}
	return changed
}

func (s Sources) keepMailOf(entries []envfile.Entry, m *merged) (changed map[string]string) {
	changed = map[string]string{}
	last := envfile.LastEntries(entries)
	for _, name := range storeVariables() {
		if literal := last[name]; m.places[name] != "" && (literal.Value != m.env[name] || m.refused[name] != nil) {
			changed[name] = literal.Value
		}
	}
	if len(changed) == 0 {
		return nil
	}
	if folder := changed["HOLDMAIL_DATA"]; folder != "" && !filepath.IsAbs(folder) {
		changed["HOLDMAIL_DATA"] = filepath.Join(s.File.StartFolder(), folder)
	}
	env := maps.Clone(m.env)
	maps.Copy(env, changed)
	meant, literal, refused := tolerant(s.Flags, m.env, m.places), tolerant(s.Flags, env, m.places), m.refused["HOLDMAIL_DATA"]
	from, to := literal.Store(), meant.Store()
	if from == to { // with Redis, the data folder has certificates and the owners
		from, to = literal.DataFolder, meant.DataFolder
	}
	if from == to && refused == nil || !s.hasUsed(literal, meant) {
		return nil
	}
	names := slices.Sorted(maps.Keys(changed))
	start := fmt.Sprintf("%s: systemd reads %s differently", m.places[names[0]], strings.Join(names, " and "))
	switch {
	case refused != nil:
		delete(m.refused, "HOLDMAIL_DATA")
		m.addWithRemedy(fmt.Sprintf("%v. The relay has kept its mail in %q, so it stays there. %s", refused, from, wayOut(changed)))
	case relayfile.LastStore(meant.DataFolder) == meant.Store(), writtenLater(meant, literal):
		if literal.Store() != meant.Store() && !s.isEmpty(literal) {
			m.problems = append(m.problems, fmt.Sprintf("%s, and there is mail in %q, which the relay does not use: it uses %q", start, literal.Store(), meant.Store()))
		}
		return nil
	default:
		m.addWithRemedy(fmt.Sprintf("%s, and the relay has used %q, so it stays there and does not use %q. %s", start, from, to, wayOut(changed)))
	}
	m.env = env
	return changed
}

// hasUsed reports whether the relay has run with the literal store. Once it stays there, it does so also without mail: the
// other store may be one that it cannot use. Only a line that is new since the last start may lead away from an empty store.
func (s Sources) hasUsed(literal, meant Config) bool {
	switch last := relayfile.LastStore(literal.DataFolder); {
	case literal.Store() == "", literal.Engine == "memory", last == meant.Store(), last == literal.Store() && s.isEmpty(literal):
		return false
	case literal.Engine == "redis" && last != "" && last != literal.Store():
		return false
	case literal.Engine == "bolt":
		_, err := os.Stat(filepath.Join(literal.DataFolder, DatabaseName))
		return err == nil
	}
	// Redis may start after the relay, which has left files if it has run before.
	files, _ := os.ReadDir(literal.DataFolder)
	files = slices.DeleteFunc(files, func(f os.DirEntry) bool { return f.Name() == relayfile.StoresName }) // relays with other data folders write this one too
	empty, err := s.IsEmpty(literal)
	return len(files) > 0 || err == nil && !empty
}

func (s Sources) isEmpty(c Config) bool {
	empty, err := s.IsEmpty(c)
	return err == nil && empty
}

// writtenLater reports whether both stores are files, and the first has been changed after the second.
func writtenLater(a, b Config) bool {
	first, errFirst := os.Stat(filepath.Join(a.DataFolder, DatabaseName))
	second, errSecond := os.Stat(filepath.Join(b.DataFolder, DatabaseName))
	return a.Engine == "bolt" && b.Engine == "bolt" && errFirst == nil && errSecond == nil && first.ModTime().After(second.ModTime())
}

// wayOut returns the advice to write the values that are in force into the file. The usual commands can then move the mail.
func wayOut(literal map[string]string) string {
	var command strings.Builder
	command.WriteString("holdmail config set")
	for _, name := range slices.Sorted(maps.Keys(literal)) {
		value := literal[name]
		if s, _ := find(name); s.holds.has(password) {
			value = withoutLogin(value)
		}
		command.WriteString(" " + terminal.ShellWord(name+"="+value))
	}
	return "Before you move the mail with holdmail setup --data or holdmail migrate, write its current folder into the file: " + command.String()
}

// Remember tells the next start which store the relay has used. Call it once the relay has opened that.
func (l Loaded) Remember() error {
	switch c := l.Config; {
	case c.File == "", c.Engine == "memory":
		return nil
	case l.Literal == nil:
		return relayfile.NoteStore(c.DataFolder, c.Store())
	}
	return relayfile.ForgetStore(l.Config.DataFolder)
}
