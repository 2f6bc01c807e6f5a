package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

// Names returns the variables of all settings, in the order of the help.
func Names() (all []string) { return slices.Clone(knownNames().variables) }

// names are the variables, the flags and the rows of all settings, in the same order.
type names struct {
	variables, flags []string
	rows             []setting // the rows lack their parsers, because a parser writes to a Config
}

// knownNames builds the table once for all questions that parse no value.
var knownNames = sync.OnceValue(func() (n names) {
	n.rows = settings(new(Config))
	for i, s := range n.rows {
		n.variables = append(n.variables, s.env)
		n.flags = append(n.flags, s.flag)
		n.rows[i].parser = parser{}
	}
	return n
})

// Name returns the variable of a setting that is named by its variable or its flag, in any case. The error names the
// nearest one.
func Name(typed string) (string, error) {
	for _, s := range knownNames().rows {
		if strings.EqualFold(typed, s.env) || strings.EqualFold(strings.TrimPrefix(typed, "--"), s.flag) {
			return s.env, nil
		}
	}
	return "", errors.New(notASetting(typed))
}

// find returns the row of a variable, without its parser. An unknown variable gets an empty row, which is plain.
func find(name string) (setting, bool) {
	i := slices.Index(knownNames().variables, name)
	if i < 0 {
		return setting{}, false
	}
	return knownNames().rows[i], true
}

func notASetting(name string) string {
	text := fmt.Sprintf("%.80s is not a setting of this version", name)
	if near := nearestSetting(name); near != "" {
		text += "; did you mean " + near + "?"
	}
	return text
}

// nearestSetting also finds a setting by its flag, since HOLDMAIL_PORT is a likely guess.
func nearestSetting(name string) string {
	guess := strings.ReplaceAll(strings.ToLower(name), "_", "-")
	for _, prefix := range []string{"--", "holdmail-", "archon-", "didcomm-", "conch-"} {
		guess = strings.TrimPrefix(guess, prefix)
	}
	known := knownNames()
	if near := spelling.Nearest(guess, known.flags); near != "" {
		return known.variables[slices.Index(known.flags, near)]
	}
	return spelling.Nearest(name, known.variables)
}

// programPattern matches the variables that Go and the libraries read.
var programPattern = lazy.Regexp(`^(GO[A-Z]+|TZ|TMPDIR|HOME|PATH|LANG|LC_\w+|XDG_\w+|SSL_CERT_(FILE|DIR)|(HTTPS?|NO)_PROXY|(https?|no)_proxy)$`)

// misspelt returns a warning if a variable is no setting, but was probably meant as one. In the environment, those that
// begin with ARCHON_ may belong to other programs, and those that begin with HOLDMAIL_PULL_ or HOLDMAIL_SEND_ to those commands.
func misspelt(name string, inFile bool) (warning string) {
	ours := strings.HasPrefix(name, "HOLDMAIL_")
	if !ours && !inFile && !strings.HasPrefix(name, "ARCHON_") && !strings.HasPrefix(name, "CONCH_") {
		return ""
	}
	switch _, known := find(name); {
	case known, name == relayfile.SettingsVariable && !inFile:
		return ""
	case name == relayfile.SettingsVariable:
		return name + " has no effect in a settings file: set it in the environment"
	case strings.EqualFold(name, "ALL_PROXY"):
		return name + " has no effect on the relay"
	case strings.HasPrefix(name, "HOLDMAIL_PULL_") && inFile:
		return name + " has no effect on the relay: holdmail pull reads it from pull.env"
	case strings.HasPrefix(name, "HOLDMAIL_PULL_"), strings.HasPrefix(name, "HOLDMAIL_SEND_") && !inFile:
		return ""
	case ours, inFile && !programPattern().MatchString(name):
		return notASetting(name)
	}
	for _, known := range knownNames().variables {
		if spelling.Distance(name, known, 2) <= 1 {
			return notASetting(name)
		}
	}
	return ""
}
