package engine

import (
	"errors"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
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

// remedyForReplaced says how the mail of a store comes back that is no longer in its place.
func (l *LeftBehind) remedyForReplaced(r replacedStore) string {
	migrate := migrateCommand(l.config, "FOLDER", l.record.Current.Name, "")
	if l.config.Engine == "redis" {
		migrate = migrateCommand(l.config, "FOLDER", l.record.Current.URL, "")
	}
	if r.Engine == "redis" {
		return "if the files of that Redis server still exist, start a second server on them, and run " + strings.Replace(migrate, "FOLDER", "ITS-URL", 1)
	}
	return "if a disk is missing, stop the relay and mount the disk. Otherwise stop the relay, copy the other file to a new FOLDER as " + config.DatabaseName +
		", and run " + migrate + ". A file below a mount point shows when the disk is unmounted, and one that a restore has replaced is beside the present one"
}

func (l *LeftBehind) unreadable(u usedStore, cause error) *status.LeftBehind {
	first, problem := "if there is mail, ", cause.Error()
	if u.Engine == "redis" {
		first = "check that the server runs, and add its password to the URL that follows; " + first
	}
	if v, ok := errors.AsType[*boltfile.Verdict](cause); ok {
		first, problem = beforeMigration(v.Fault, DataFile(u.in(l.config))), v.Evidence
	}
	problem = strings.TrimSuffix(terminal.Line(problem), ".")
	return &status.LeftBehind{Store: u.Name, Since: u.Left, Problem: problem, Remedy: first + l.remedy(u, l.isTwin(u))}
}

// beforeMigration returns the step that makes the file of a former store readable.
func beforeMigration(f boltfile.Fault, file string) string {
	file, aside := terminal.ShellWord(file), terminal.ShellWord(file+".damaged")
	switch f {
	case boltfile.Damaged:
		return "run mv -n " + file + " " + aside + " and holdmail salvage " + aside + " " + file + "; if that finds mail, "
	case boltfile.Foreign:
		return "that file has no mail; if you have the store that was there, put it back, and "
	}
	return "make the disk work again, or put a copy of the folder on a local disk and name that below; then "
}
