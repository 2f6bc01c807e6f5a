package recovery

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
)

const (
	credentialName   = "relay-setup"
	credentialFolder = "/run/credentials/holdmail.service"
)

var errNoCredential = errors.New("the service has no such credential")

// credential returns a credential of the service. systemd hides the credentials of a running service from other services,
// so it reads the source that the drop-ins name.
func (r Relay) credential(name string) ([]byte, error) {
	line := regexp.MustCompile(`(?m)^\s*(Load|Set)Credential(Encrypted)?\s*=\s*` + regexp.QuoteMeta(name) + `(?::(.*?))?\s*$`)
	var last []string
	for _, path := range r.DropIns {
		text, _ := readAnywhere(path) // gatherer.dropIns reports the error
		if all := line.FindAllStringSubmatch(string(text), -1); all != nil {
			last = all[len(all)-1]
		}
	}
	if last == nil {
		return nil, errNoCredential
	}
	how, encrypted, from := last[1], last[2] != "", last[3]
	switch {
	case encrypted || strings.Contains(from, "%"):
		text, err := readAnywhere(filepath.Join(installed.Path(credentialFolder), name))
		if err != nil {
			return nil, fmt.Errorf("only systemd can read the credential %s: use LoadCredential with a plain path", name)
		}
		return text, nil
	case how == "Set":
		return []byte(from), nil
	case filepath.IsAbs(from):
		return r.read(from)
	case from != "":
		name = from
	}
	return readAnywhere(filepath.Join(installed.Path("/etc/credstore"), name))
}

var (
	limitLine = lazy.Regexp(`(?m)^[ \t]*(LimitDATA|LimitNOFILE|MemoryHigh|MemoryMax)[ \t]*=[ \t]*([0-9]{1,15}[KMGT%]?|infinity)[ \t\r]*$`)
	// knownLine matches the other lines of a drop-in whose effect a restore brings back.
	knownLine = lazy.Regexp(`^([#;].*|\[Service\]|Environment(File)?=.*|(Load|Set)Credential=relay-setup\b.*|` +
		`(AmbientCapabilities|CapabilityBoundingSet)=CAP_NET_BIND_SERVICE|PrivateUsers=no|)$`)
)

// allMadeAnew reports whether a restore recreates the effect of every line of a drop-in.
func allMadeAnew(text string) bool {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if !knownLine().MatchString(line) && !limitLine().MatchString(line) {
			return false
		}
	}
	return true
}

// limitsIn returns the lines of drop-ins that limit memory and open files.
func limitsIn(text string) (lines string) {
	limits := map[string]string{}
	for line := range strings.Lines(text) {
		if m := limitLine().FindStringSubmatch(line); m != nil {
			limits[m[1]] = m[2]
		}
	}
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		lines += name + "=" + limits[name] + "\n"
	}
	return lines
}

// unit builds a drop-in with the limits from the backup's drop-ins. It copies none of their text, because a unit can run
// programs as root.
func (p *planner) unit() {
	var all strings.Builder
	for _, entry := range slices.Sorted(maps.Keys(p.backup.Files)) {
		name, ok := strings.CutPrefix(entry, dropInEntries)
		if !ok || !plainName().MatchString(name) {
			continue
		}
		text := p.backup.Files[entry]
		all.WriteString(limitsIn(string(text)))
		if !allMadeAnew(string(text)) && !p.hasDropIn(name, text) {
			p.note("the drop-in %s, because it could run programs: read %s, and add what you need with systemctl edit holdmail", name, p.forReading(name, text))
		}
	}
	if lines := limitsIn(all.String()); lines != "" {
		p.DropIn = "# By holdmail restore\n[Service]\n" + lines
	}
}

// hasDropIn reports whether the service on this machine has a drop-in already.
func (p *planner) hasDropIn(name string, text []byte) bool {
	return slices.ContainsFunc(p.relay.DropIns, func(path string) bool { return filepath.Base(path) == name && sameContent(path, text) })
}
