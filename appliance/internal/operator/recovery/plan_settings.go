package recovery

import (
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/container"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
)

var (
	// harmless matches the variables that cannot make a program run other code. The commands that the service runs as
	// root get all of its variables.
	harmless = lazy.Regexp(`^((HOLDMAIL|ARCHON|CONCH)_[A-Z0-9_]+|GO(GC|MAXPROCS|MEMLIMIT)|TZ|SSL_CERT_FILE|(?i:(https?|all|no)_proxy))$`)
	// plainText matches a settings file that systemd, a shell and envfile.Variables cannot read differently.
	plainText = lazy.Regexp(`^((#([^\pC]*[^\pC\\])?|[A-Za-z_]\w*=([\w.,:/@%+=*\[\]-]*|"[^\pC"\\$` + "`" + `]*"))?\n)*$`)
)

// settings takes over the settings that are safe, and that mean the same on this machine.
func (p *planner) settings(text []byte) {
	plain := plainText().Match(text)
	if !plain {
		p.Moved = append(p.Moved, "the settings are rewritten; their old text, with its comments, is in "+p.forReading(settingsEntry, text))
	}
	// These variables are left out, or have their value on this machine. They are collected, because each edit of the
	// text reads all of it.
	replaced := installed.Variables{}
	for _, name := range slices.Sorted(maps.Keys(p.old)) {
		value := p.old[name]
		why := p.objection(name, value)
		if why != "" && value != p.present[name] {
			replaced[name] = p.present[name]
			p.note("the setting %s, because %s: see %s", name, why, p.forReading(settingsEntry, text))
		} else if value == "" && !harmless().MatchString(name) {
			replaced[name] = ""
		}
	}
	for _, name := range p.backup.Manifest.Omitted {
		if p.present[name] != "" {
			replaced[name] = p.present[name]
		}
	}
	p.Settings = p.settingsWithout(replaced, string(text), plain)
	maps.DeleteFunc(replaced, func(_, value string) bool { return value == "" })
	p.Settings = AddVariables(p.Settings, replaced)
}

// domains keeps the domains that this machine serves and the backup lacks, since they may have been given out. If the
// backup gets no certificates by ACME, it names the address that ends.
func (p *planner) domains() {
	const variable = "HOLDMAIL_ACME_DOMAIN"
	present := p.relay.Config
	restored := strings.Fields(strings.ReplaceAll(strings.ToLower(p.old[variable]), ",", " "))
	newer := slices.DeleteFunc(slices.Clone(present.HTTPS.Domains), func(d string) bool { return slices.Contains(restored, d) })
	switch {
	case len(newer) > 0 && len(restored) == 0:
		p.note("HTTPS for %[1]s, which the backup lacks: to go on serving it, run "+installed.How().Command("setup --https")+" %[1]s --accept-terms", strings.Join(newer, ","))
	case len(newer) > 0:
		all := slices.Concat(restored, newer)
		if slices.Contains(present.HTTPS.Domains, restored[0]) && slices.Contains(newer, present.HTTPS.Domains[0]) {
			all = slices.Concat(newer, restored) // the relay has moved to another name since the backup
		}
		p.set(variable, strings.Join(all, ","))
		p.Moved = append(p.Moved, fmt.Sprintf("the relay goes on serving %s, which the backup lacks; to end that, run "+installed.How().Command("config set")+" %s=%s",
			strings.Join(newer, ","), variable, strings.Join(restored, ",")))
	case len(present.HTTPS.Domains) == 0 && present.PublicURL != "" && strings.TrimRight(p.old["HOLDMAIL_PUBLIC_URL"], "/") != present.PublicURL:
		p.note("the public URL %s, which the backup lacks: if it was given out, set HOLDMAIL_PUBLIC_URL again", present.PublicURL)
	}
}

// settingsWithout returns the settings of the backup without some variables. Only a plain text keeps its comments.
func (p *planner) settingsWithout(gone installed.Variables, text string, plain bool) string {
	if !plain {
		kept := maps.Clone(p.old)
		maps.DeleteFunc(kept, func(name, _ string) bool { return gone.Has(name) })
		return AddVariables("", kept)
	}
	var kept strings.Builder
	for line := range strings.Lines(text) {
		if name, _, _ := strings.Cut(line, "="); !gone.Has(name) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

// AddVariables adds variables to the text of a settings file, and reads it only once. Lines that they override may stay.
func AddVariables(text string, v installed.Variables) string {
	var all strings.Builder
	for _, name := range v.Names() {
		all.WriteString(envfile.SetVariable(text, name, v[name]))
		text = ""
	}
	return all.String() + text
}

// objection returns why a setting of a backup must not be used, or "".
func (p *planner) objection(name, value string) string {
	switch {
	case !harmless().MatchString(name) || name == relayfile.SettingsVariable:
		return "it could change which code runs"
	case value == "":
		return ""
	case name == "HOLDMAIL_CONTROL_GROUP" || name == "HOLDMAIL_ONION_GROUP":
		return "groups differ between machines"
	case name == "ARCHON_BIND_ADDRESS" && container.Networks() != nil && !net.ParseIP(value).IsUnspecified():
		return "a container has other addresses; docs/docker.md shows the ports and the trusted proxies for a proxy on the host"
	case isSocket(name, value) && !p.mayListenAt(value):
		return "its socket is outside the relay's folders"
	}
	return ""
}

// isSocket reports whether a value is the path of a socket that the relay creates. Those are all paths but the data folder
// and the files that a restore puts in place itself.
func isSocket(name, value string) bool {
	if name == dataVariable || slices.ContainsFunc(relayfile.All(), func(f relayfile.File) bool { return f.Setting == name }) {
		return false
	}
	anyValueIsPath := config.IsRelative(name, "name")
	return anyValueIsPath || config.IsPath(name) && strings.Contains(value, "/")
}

// mayListenAt reports whether the relay can create a socket at a path, and root may safely give that socket to Tor.
func (p *planner) mayListenAt(path string) bool {
	if p.relay.System || os.Geteuid() == 0 {
		name, ok := strings.CutPrefix(path, installed.RuntimeFolder()+"/")
		return ok && plainName().MatchString(name)
	}
	_, err := os.Stat(filepath.Dir(path))
	return err == nil && filepath.Dir(path) != installed.RuntimeFolder()
}

func (p *planner) set(name, value string) {
	if installed.FileVariables(p.Settings)[name] != value {
		p.Settings = envfile.SetVariable(p.Settings, name, value)
	}
}

func (p *planner) remove(name string) { p.Settings = envfile.RemoveVariable(p.Settings, name) }
