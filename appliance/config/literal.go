package config

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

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

// keepMail returns to systemd's reading of the lines that name the store, if a relay has kept its mail there: versions
// that did not read the file themselves have done so. It returns the variables that it has changed.
func (s Sources) keepMail(m *merged) (changed map[string]string) {
	env, changed := maps.Clone(m.env), map[string]string{}
	for _, name := range storeVariables() {
		literal, _ := lastEntry(s.File.literal, name)
		if m.places[name] != "" && (literal.Value != m.env[name] || m.refused[name] != nil) {
			env[name], changed[name] = literal.Value, literal.Value
		}
	}
	if len(changed) == 0 || s.IsEmpty == nil {
		return nil
	}
	if folder := changed["HOLDMAIL_DATA"]; folder != "" && !filepath.IsAbs(folder) {
		folder = filepath.Join(s.File.StartFolder(), folder)
		env["HOLDMAIL_DATA"], changed["HOLDMAIL_DATA"] = folder, folder
	}
	meant, literal := tolerant(s.Flags, m.env, m.places), tolerant(s.Flags, env, m.places)
	refused := m.refused["HOLDMAIL_DATA"]
	if meant.Store() == literal.Store() && refused == nil || !s.holdsMail(literal) {
		return nil
	}
	if refused != nil {
		delete(m.refused, "HOLDMAIL_DATA")
		m.env, m.problems = env, append(m.problems, fmt.Sprintf("%v. There is mail in %q, so the relay stays there", refused, literal.Store()))
		return changed
	}
	names := slices.Sorted(maps.Keys(changed))
	start := fmt.Sprintf("%s: systemd reads %s differently, and there is mail in %q", m.places[names[0]], strings.Join(names, " and "), literal.Store())
	if s.holdsMail(meant) && !writtenLater(literal, meant) {
		m.problems = append(m.problems, fmt.Sprintf("%s, which the relay does not use: it uses %q. To end this warning, run holdmail config set %s=VALUE", start, meant.Store(), names[0]))
		return nil
	}
	m.env = env
	m.problems = append(m.problems, fmt.Sprintf("%s, so the relay stays there and does not use %q. %s", start, meant.Store(), wayOut(literal, meant)))
	return changed
}

// holdsMail takes a file that cannot be examined for one with mail: a relay may be using it.
func (s Sources) holdsMail(c Config) bool {
	if c.Store() == "" {
		return false
	}
	empty, err := s.IsEmpty(c)
	if err != nil {
		_, err := os.Stat(filepath.Join(c.DataFolder, DatabaseName))
		return c.Engine == "bolt" && err == nil
	}
	return !empty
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
	return "To move the mail, run holdmail migrate, and then holdmail config set with the same values"
}
