package config

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

// Sources are where the settings of a relay come from. A flag overrides the environment, and that overrides the file.
// A variable that has the value which systemd reads in the file comes from the file, and does not override it.
type Sources struct {
	Flags   Flags
	Environ []string // variables in the form of os.Environ
	File    envfile.File
	// IsEmpty reports whether the store that a Config names keeps nothing. If it is nil, Load never takes
	// systemd's reading of the file.
	IsEmpty func(Config) (bool, error)
}

// Loaded is the result of Sources.Load.
type Loaded struct {
	Config  Config
	Environ []string // the environment together with the variables of the file
	// Problems are the lines of the file that probably do not do what is meant, each with its place and cause.
	Problems []string
	// HasRemedy marks the Problems that say themselves what to do, because a usual edit may leave the mail behind.
	HasRemedy map[string]bool
	Warnings  []string // warnings about the values
	// Literal has the variables that are read as systemd reads the file, because the relay has used the store that
	// they name then. An empty value is unset.
	Literal map[string]string
}

// Load is like the function Load. With ErrInvalid it also returns the problems, and the settings that are valid.
func (s Sources) Load() (Loaded, error) {
	m := s.merge()
	literal := s.keepMail(&m)
	c, warnings, err := loadFrom(s.Flags, m.env, m.places)
	for _, name := range Names() {
		if refused := m.refused[name]; refused != nil {
			err = fmt.Errorf("%w:\n%w", ErrInvalid, refused)
			break
		}
	}
	if err != nil {
		c = tolerant(s.Flags, m.env, m.places)
	}
	c.StateFolder = stateFolder(m.env)
	l := Loaded{Config: c, Problems: m.problems, HasRemedy: m.hasRemedy, Warnings: warnings, Literal: literal}
	l.Config.Settings, l.Config.File = describe(c, s.Flags, m.env, m.places), s.File.Name
	for _, name := range slices.Sorted(maps.Keys(m.env)) {
		l.Environ = append(l.Environ, name+"="+m.env[name])
	}
	return l, err
}

// merged is the environment together with the file.
type merged struct {
	env       map[string]string
	places    map[string]string // the line of each variable that comes from the file
	problems  []string
	hasRemedy map[string]bool  // the problems that say what to do
	refused   map[string]error // the paths that cannot be understood
}

// addWithRemedy adds problems that say what to do.
func (m *merged) addWithRemedy(problems ...string) {
	for _, p := range problems {
		if m.hasRemedy == nil {
			m.hasRemedy = map[string]bool{}
		}
		m.problems, m.hasRemedy[p] = append(m.problems, p), true
	}
}

// typoPattern matches what is seldom meant as a part of a path: a variable, a comment of another language, and a stray quote.
var typoPattern = lazy.Regexp(`\$\{?[A-Z_]+|\s(;|//)|["';]$`)

// authoritiesPattern matches the variables with the paths of the authorities that Go trusts.
var authoritiesPattern = lazy.Regexp(`^SSL_CERT_(FILE|DIR)$`)

func (s Sources) merge() merged {
	f, outside := s.File, parseEnviron(s.Environ)
	m := merged{env: unquotedEnviron(s.Environ), places: map[string]string{}, refused: map[string]error{}}
	problem := func(line int, cause string) { m.problems = append(m.problems, f.Place(line)+": "+cause) }
	for _, p := range f.Problems {
		problem(p.Line, p.Cause)
	}
	last, literal := envfile.LastEntries(f.Entries), [2]map[string]envfile.Entry{envfile.LastEntries(f.Literal[0]), envfile.LastEntries(f.Literal[1])}
	table := sync.OnceValue(func() []setting { return settings(new(Config)) })
	for _, e := range f.Entries {
		if last[e.Name] != e {
			continue
		}
		if warning := misspelt(e.Name, true); warning != "" {
			problem(e.Line, warning)
		}
		newer, older := literal[0][e.Name], literal[1][e.Name]
		if !slices.Contains([]string{"", newer.Value, older.Value, e.Value}, outside[e.Name]) && m.env[e.Name] != e.Value {
			problem(e.Line, e.Name+" has no effect, because the environment has another value")
			continue
		}
		m.env[e.Name], m.places[e.Name] = e.Value, f.Place(e.Line)
		i := slices.Index(knownNames().variables, e.Name)
		known := i >= 0
		if known && e.Value != "" && table()[i].set(e.Value) {
			if doubt := table()[i].storedDoubt(e.Value); doubt != "" {
				problem(e.Line, doubt)
			}
		}
		if !IsPath(e.Name) && (known || !authoritiesPattern().MatchString(e.Name)) {
			continue
		}
		path, err := f.Path(e)
		m.env[e.Name] = path
		switch typo := typoPattern().FindString(path); {
		case err != nil && known:
			m.refused[e.Name] = err
		case err != nil:
			m.problems = append(m.problems, err.Error())
		case typo != "":
			problem(e.Line, fmt.Sprintf("the %s in %s is part of the name: write the full path, and # before a comment", strings.TrimSpace(typo), e.Name))
		}
	}
	return m
}

// Export puts the variables that the file has for Go and the libraries, such as SSL_CERT_FILE, into the environment of
// this process.
func (l Loaded) Export() error {
	for name, value := range parseEnviron(l.Environ) {
		if programPattern().MatchString(name) && os.Getenv(name) != value {
			if err := os.Setenv(name, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// Setting is a value that is in force.
type Setting struct {
	Name  string // the variable's name
	Value string // the given text, without secrets
	From  string // one of the following constants, or a line of the settings file
}

// The origins of a Setting besides a file.
const (
	FromDefault     = "default"
	FromFlag        = "flag"
	FromEnvironment = "environment"
	FromCredential  = "credential " + credentialName
)

// describe returns all settings of c, which was made from the other parameters.
func describe(c Config, flags Flags, env, places map[string]string) (all []Setting) {
	derived := c.derived()
	for i, s := range knownNames().rows {
		text, isFlag := flags.value(i)
		from := FromFlag
		switch {
		case isFlag:
			text = Unquoted(s.env, text)
		case env[s.env] != "":
			text, from = env[s.env], cmp.Or(places[s.env], FromEnvironment)
		case s.holds.has(codes) && c.Webhook.On():
			from = FromCredential
		default:
			text, from = cmp.Or(derived[s.env], s.defaultValue), FromDefault
		}
		if s.isRelative(text) {
			text, _ = filepath.Abs(text) // the setting's parser has done the same
		}
		all = append(all, Setting{s.env, c.withoutSecrets(s, text), from})
	}
	return all
}

// derived returns the defaults that depend on the environment or on other settings.
func (c Config) derived() map[string]string {
	all := map[string]string{
		"HOLDMAIL_DATA":               c.DataFolder,
		"HOLDMAIL_PUBLIC_URL":         c.PublicURL,
		"ARCHON_GATEKEEPER_URL":       c.Gatekeeper,
		"HOLDMAIL_ONION_LISTEN":       cmp.Or(c.Onion.Listen, "off"),
		"HOLDMAIL_CONTROL":            cmp.Or(c.ControlSocket, "off"),
		"HOLDMAIL_HOOK_ADDRESS_BYTES": strconv.FormatInt(c.Webhook.Caps.HookBytes, 10),
	}
	defaults := tolerant(Flags{}, nil, nil)
	defaults.Webhook.Setups = c.Webhook.Setups
	before := defaults.fitted()
	for i, l := range c.fitted() {
		if *l.value != *before[i].value {
			all[l.env] = strconv.FormatInt(*l.value, 10)
		}
	}
	return all
}
