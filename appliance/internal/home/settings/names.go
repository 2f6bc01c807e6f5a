package settings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

var (
	// ownVariable matches the settings of holdmail, and the variables by which it has found the file.
	ownVariable = lazy.Regexp(`^(HOLDMAIL|ARCHON|CONCH)_|^(HOME|XDG_CONFIG_HOME|XDG_STATE_HOME|STATE_DIRECTORY)$`)
	// otherProxy matches the variables for the proxies of other programs and protocols.
	otherProxy = lazy.Regexp(`(?i)^(s?ftps?|smtp|rsync|wss?)_proxy$`)
	// guessedSocks matches names that somebody may guess for HOLDMAIL_PULL_SOCKS. In the environment, only those with
	// holdmail's prefix do.
	guessedSocks = lazy.Regexp(`(?i)^(HOLDMAIL_)?(PULL_)?(USE_)?(SOCKS?5?H?|SOX|PROXY|TOR)(_\w+)?$|^HOLDMAIL_(PULL_\w*(SOCK|PROX)|(HTTPS?|ALL)_PROXY)`)
	// gluedProxy matches a value to which the line of a proxy was appended.
	gluedProxy = lazy.Regexp(`(?i)(https?|all)_proxy *=`)
)

// connectionVariables returns the variables that say how to reach a server, each before its other spelling. They and the
// variables of the flags are the names that checkName accepts and that nearest chooses from.
func connectionVariables() []string {
	return []string{
		"HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR",
		"https_proxy", "http_proxy", "all_proxy", "no_proxy",
	}
}

// checkName notes a problem if the name of an entry is probably misspelt, and reports whether it is not.
func (f *settingsFile) checkName(e envfile.Entry) bool {
	inFile := e.Line > 0
	if inFile && gluedProxy().MatchString(e.Value) {
		f.note(f.errorAt(e, errors.New("its value contains a proxy setting: put that setting on a line of its own")), true)
		return false
	}
	ours := strings.HasPrefix(strings.ToUpper(e.Name), "HOLDMAIL_")
	switch {
	case f.flags[e.Name] != nil, slices.Contains(connectionVariables(), e.Name), otherProxy().MatchString(e.Name):
		return true
	case slices.Contains(config.Names(), e.Name):
		if inFile {
			f.note(f.errorAt(e, errors.New("it is a setting of the relay, and has no effect here")), guessedSocks().MatchString(e.Name) || strings.HasSuffix(e.Name, "_PROXY"))
		}
	case (inFile || ours) && guessedSocks().MatchString(e.Name):
		f.misspelt(e, SocksVariable)
	default:
		near := f.nearest(e.Name)
		if near == "" && !strings.HasPrefix(e.Name, ownPrefix) && !(inFile && ours) || !inFile && !ours && !isProxy(near) {
			return true // it is for another program
		}
		f.misspelt(e, near)
	}
	return false
}

// misspelt notes that the name of an entry is unknown. The nearest known one may be "".
func (f *settingsFile) misspelt(e envfile.Entry, nearest string) {
	cause := errors.New("it is not a setting of this version")
	if nearest != "" {
		cause = fmt.Errorf("%w; did you mean %s?", cause, nearest)
	}
	f.note(f.errorAt(e, cause), isProxy(nearest) && e.Value != "")
}

// nearest returns the known variable that is most like name, or "". After the right prefix only the rest counts, because
// the prefix makes all names alike.
func (f *settingsFile) nearest(name string) string {
	own := slices.Sorted(maps.Keys(f.flags))
	if rest, ok := strings.CutPrefix(strings.ToUpper(name), "HOLDMAIL_"); ok {
		var rests []string
		for _, variable := range own {
			rests = append(rests, strings.TrimPrefix(strings.TrimPrefix(variable, "HOLDMAIL_"), "PULL_"))
		}
		rest, hasPrefix := strings.CutPrefix(rest, "PULL_")
		near := spelling.Nearest(rest, rests)
		if near != "" {
			return own[slices.Index(rests, near)]
		}
		if hasPrefix {
			own = slices.DeleteFunc(own, isProxy)
		}
	}
	near := cmp.Or(spelling.Nearest(name, own), spelling.Nearest(name, connectionVariables()))
	if near == "HTTP_PROXY" {
		return "HTTPS_PROXY" // see whyIgnored
	}
	return near
}

// whyIgnored returns an error if holdmail ignores an entry of the file although its name is not misspelt.
func (f *settingsFile) whyIgnored(e envfile.Entry) error {
	switch {
	case e.Line == 0, e.Value == "", f.flags[e.Name] != nil:
		return nil
	case ownVariable().MatchString(e.Name):
		return errors.New("it has no effect in this file, not even on the programs that holdmail pull runs")
	case strings.EqualFold(e.Name, "HTTP_PROXY") && !f.hasProxyForRelay():
		// Plain HTTP leads only to this machine, or through SOCKS to an onion service.
		return errors.New("it has no effect on the connection to the relay, only on the programs that holdmail pull runs: set HTTPS_PROXY too")
	case strings.HasPrefix(e.Name, "SSL_CERT_") && !readsCertificateVariables:
		return errors.New("on this system it has no effect on holdmail, only on the programs that holdmail pull runs: add the authority to the certificates that the system trusts")
	case cli.IsReadAtStart(e.Name):
		return errors.New("it has no effect on holdmail, because Go reads it before this file: set it in the environment")
	}
	return nil
}
