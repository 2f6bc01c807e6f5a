package config

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/storage/redis"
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
		return redis.Shown(c.RedisURL)
	}
	return c.Engine
}

// keepMail returns to systemd's reading of the lines that name the store, if the relay has used that store: versions that
// did not read the file themselves have done so. It returns the variables that it has changed.
func (s Sources) keepMail(m *merged) (changed map[string]string) {
	if s.IsEmpty == nil {
		return nil
	}
	if changed = s.keepMailOf(s.File.literal[0], m); changed == nil && !slices.Equal(s.File.literal[0], s.File.literal[1]) {
		changed = s.keepMailOf(s.File.literal[1], m)
	}
	return changed
}

func (s Sources) keepMailOf(entries []Entry, m *merged) (changed map[string]string) {
	changed = map[string]string{}
	for _, name := range storeVariables() {
		if literal, _ := lastEntry(entries, name); m.places[name] != "" && (literal.Value != m.env[name] || m.refused[name] != nil) {
			changed[name] = literal.Value
		}
	}
	if folder := changed["HOLDMAIL_DATA"]; folder != "" && !filepath.IsAbs(folder) {
		changed["HOLDMAIL_DATA"] = filepath.Join(s.File.StartFolder(), folder)
	}
	env := maps.Clone(m.env)
	maps.Copy(env, changed)
	meant, literal, refused := tolerant(s.Flags, m.env, m.places), tolerant(s.Flags, env, m.places), m.refused["HOLDMAIL_DATA"]
	if len(changed) == 0 || meant.Store() == literal.Store() && refused == nil || !s.hasUsed(literal, meant) {
		return nil
	}
	names := slices.Sorted(maps.Keys(changed))
	start := fmt.Sprintf("%s: systemd reads %s differently", m.places[names[0]], strings.Join(names, " and "))
	switch {
	case refused != nil:
		delete(m.refused, "HOLDMAIL_DATA")
		m.problems = append(m.problems, fmt.Sprintf("%v. The relay has kept its mail in %q, so it stays there", refused, literal.Store()))
	case lastStore(meant) == meant.Store(), writtenLater(meant, literal):
		if !s.isEmpty(literal) {
			m.problems = append(m.problems, fmt.Sprintf("%s, and there is mail in %q, which the relay does not use: it uses %q", start, literal.Store(), meant.Store()))
		}
		return nil
	default:
		m.problems = append(m.problems, fmt.Sprintf("%s, and the relay has kept its mail in %q, so it stays there and does not use %q. %s", start, literal.Store(), meant.Store(), wayOut(literal, meant)))
	}
	m.env = env
	return changed
}

// StoreNote is the file in the data folder that names the store of the last start, if the relay has then read its settings
// file as it is meant.
const StoreNote = "store.txt"

// Remember tells the next start which store the relay has used. Call it once the data folder is there.
func (l Loaded) Remember() error {
	path := filepath.Join(l.Config.DataFolder, StoreNote)
	switch last := lastStore(l.Config); {
	case l.Literal != nil && last != "":
		return os.Remove(path)
	case l.Literal != nil, l.Config.File == "", l.Config.Engine == "memory", last == l.Config.Store():
		return nil
	}
	if err := durable.MakeFolder(l.Config.DataFolder); err != nil {
		return err
	}
	return durable.ReplaceFile(path, []byte(l.Config.Store()+"\n"), 0o600)
}

// lastStore returns "" if there is no note. Root may be reading, so it opens nothing but a plain file.
func lastStore(c Config) string {
	path := filepath.Join(c.DataFolder, StoreNote)
	if stat, err := os.Lstat(path); err != nil || !stat.Mode().IsRegular() {
		return ""
	}
	text, _ := readSaved(path)
	return strings.TrimSpace(string(text))
}

// hasUsed reports whether the relay has run with the literal store. Once it stays there, it does so also without mail: the
// other store may be one that it cannot use. Only a line that is new since the last start may lead away from an empty store.
func (s Sources) hasUsed(literal, meant Config) bool {
	switch last := lastStore(literal); {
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

func wayOut(literal, meant Config) string {
	if literal.Engine == "bolt" && meant.Engine == "bolt" {
		return "To move the mail, run sudo holdmail setup --data with that folder; for the relay of a user, stop it and move the files"
	}
	return "To change over, run holdmail migrate if there is mail, and then holdmail config set with the same values"
}
