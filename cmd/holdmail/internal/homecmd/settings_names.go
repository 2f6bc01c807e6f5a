package homecmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/lazy"
)

var (
	// otherProxy matches the variables for the proxies of other programs and protocols.
	otherProxy = lazy.Regexp(`^(NO_PROXY|no_proxy|(?i:(s?ftps?|smtp|rsync|wss?)_proxy))$`)
	// guessedSocks matches names that somebody may guess for HOLDMAIL_PULL_SOCKS. In the environment, only those with
	// holdmail's prefix do.
	guessedSocks = lazy.Regexp(`(?i)^(HOLDMAIL_)?(PULL_)?(USE_)?(SOCKS?5?H?|SOX|PROXY|TOR)(_\w+)?$|^HOLDMAIL_(PULL_\w*(SOCK|PROX)|(HTTPS?|ALL)_PROXY)`)
	// gluedProxy matches a value to which the line of a proxy was appended.
	gluedProxy = lazy.Regexp(`(?i)(https?|all)_proxy *=`)
)

// checkName notes a problem if the name of an entry is probably misspelt, and reports whether it is not.
func (f *settingsFile) checkName(e config.Entry) bool {
	inFile := e.Line > 0
	if inFile && gluedProxy().MatchString(e.Value) {
		f.note(f.errorAt(e, errors.New("its value contains the setting of a proxy: put that on a line of its own")), true)
		return false
	}
	switch ours := strings.HasPrefix(strings.ToUpper(e.Name), "HOLDMAIL_"); {
	case f.flags[e.Name] != nil, isProxy(e.Name), otherProxy().MatchString(e.Name):
		return true
	case slices.Contains(config.Names(), e.Name):
		if inFile {
			f.note(f.errorAt(e, errors.New("it is a setting of the relay, and has no effect here")), guessedSocks().MatchString(e.Name) || strings.HasSuffix(e.Name, "_PROXY"))
		}
	case (inFile || ours) && guessedSocks().MatchString(e.Name):
		f.misspelt(e, socksVariable)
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
func (f *settingsFile) misspelt(e config.Entry, nearest string) {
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
			rests = append(rests, strings.TrimPrefix(variable, ownPrefix))
		}
		rest, hasPrefix := strings.CutPrefix(rest, "PULL_")
		if near := config.Nearest(rest, rests); near != "" {
			return ownPrefix + near
		}
		if hasPrefix {
			own = slices.DeleteFunc(own, isProxy)
		}
	}
	return cmp.Or(config.Nearest(name, own), config.Nearest(name, []string{"HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR"}))
}
