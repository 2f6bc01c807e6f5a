package datacmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

const (
	lostAndFound = "lost+found"
	ownersName   = "owners" // the usual name of the list of owners
)

// checkDatabases returns the verdict on a database with which the relay could not start in the new folder. A disk that cannot
// serve the old one is no obstacle, but a reason to move.
func (m move) checkDatabases(ctx context.Context) error {
	if m.from == m.to || m.settings.Config.Engine != "bolt" {
		return nil
	}
	for _, folder := range []string{m.to, m.from} {
		err := bolt.Inspect(ctx, filepath.Join(folder, config.DatabaseName))
		if v, ok := errors.AsType[*boltfile.Verdict](err); ok && (folder == m.to || v.Fault != boltfile.BadDisk) {
			return err
		}
	}
	return nil
}

// adopts reports whether the new folder has the files of a relay that this one can take over. It returns an error if the
// move would replace something there, or give the files of others to the relay's user.
func (m move) adopts() (bool, error) {
	names, err := namesIn(m.to)
	if err != nil {
		return false, err
	}
	ofRelay := slices.ContainsFunc(names, provesRelay)
	if m.from == m.to && ofRelay {
		return false, nil
	}
	here, errHere := holdsMail(m.from)
	there, errThere := holdsMail(m.to)
	if err := errors.Join(errHere, errThere); err != nil {
		return false, err
	}
	interrupted := slices.Contains(names, incompleteName) && !hasDatabase(m.to)
	switch {
	case here && there:
		return false, fmt.Errorf("there is mail in %s and in %s, and they cannot be merged: name another folder, or stop the relay and move one %s away",
			m.from, m.to, config.DatabaseName)
	case interrupted:
		return false, nil
	case ofRelay && !here:
		return true, nil
	case slices.ContainsFunc(names, m.isWorthKeeping):
		return false, fmt.Errorf("%s is not empty: name a new folder, such as %s", m.to, terminal.ShellWord(filepath.Join(m.to, "holdmail")))
	}
	return false, nil
}

// provesRelay reports whether a file marks its folder as a data folder. Certificates and settings do not: they also live
// in folders that the relay's user must not own.
func provesRelay(name string) bool {
	return name == ownersName || slices.ContainsFunc(relayfile.All(), func(f relayfile.File) bool { return f.Name == name && f.ByRelay && f.Needed })
}

// isWorthKeeping reports whether a file in a target folder without mail is more than a leftover of an earlier start.
func (m move) isWorthKeeping(name string) bool {
	leftover := slices.Contains([]string{lostAndFound, incompleteName, config.DatabaseName}, name) || strings.HasSuffix(name, ".sock") ||
		slices.ContainsFunc(relayfile.All(), func(f relayfile.File) bool { return f.Name == name && !f.Needed })
	return !leftover && filepath.Join(m.to, name) != m.from
}

// holdsMail reports whether the database in a folder contains anything that its owner would miss. A damaged database
// counts.
func holdsMail(folder string) (bool, error) {
	empty, err := engine.IsEmpty(config.Config{Engine: "bolt", DataFolder: folder})
	if errors.Is(err, bolt.ErrInUse) {
		return true, fmt.Errorf("%w: stop that relay first", err)
	}
	return !empty, nil
}
