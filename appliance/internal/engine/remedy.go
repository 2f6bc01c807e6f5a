package engine

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/terminal"
)

// remedy says how the mail of a former store comes back. migrate refuses related stores, of which one has mail of the other.
func (l *LeftBehind) remedy(u usedStore, related bool) string {
	c, from, to := l.config, u.Name, l.record.Current.Name
	back := "HOLDMAIL_DATA=" + terminal.ShellWord(u.Name)
	if u.Engine == "redis" {
		from, back = u.URL, "ARCHON_REDIS_URL="+terminal.ShellWord(u.URL)+" (with its password, if it has one)"
	}
	if u.Engine != c.Engine {
		back = "ARCHON_DIDCOMM_DB=" + u.Engine + " and " + back
	}
	back = "let the owners fetch what has arrived since the change, and then restart the relay with " + back
	switch {
	case c.Engine == "memory":
		return back
	case related:
		return "one of the two stores was copied from the other, so they cannot be merged: " + back
	case c.Engine == "redis":
		return "run " + migrateCommand(c, from, l.record.Current.URL, "") + " to add that mail to the new mail"
	}
	return "stop the relay, run " + migrateCommand(c, from, to, "") + " to add that mail to the new mail, and start the relay again"
}

func (l *LeftBehind) unreadable(u usedStore, cause error) *status.LeftBehind {
	first := "if there is mail, "
	if u.Engine == "redis" {
		first = "check that the server runs, and add its password to the URL that follows; " + first
	}
	problem := strings.TrimSuffix(terminal.Line(cause.Error()), ".")
	return &status.LeftBehind{Store: u.Name, Since: u.Left, Problem: problem, Remedy: first + l.remedy(u, l.isTwin(u))}
}
