package backupcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/backups"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/storage/bolt"
)

// maxNamed limits how many of the backups that are kept for one reason are named.
const maxNamed = 10

// doubt says why a backup may have mail that the newest one lacks, or "" if it is of the same store.
type doubt string

const (
	otherStore        doubt = "they are of another store, as after a new card or a start without the data disk"
	unreadableStore   doubt = "they cannot be read, so their store is unknown"
	otherInstallation doubt = "they are of another machine or data folder"
	unknownStore      doubt = "they are of an earlier store in this data folder, or of a release that has not recorded its store"
)

// rotate removes the oldest of some backups, so that keep are left. It neither counts nor removes those with a doubt, and
// names them. The backups are in the order of backups.List.
func rotate(all []backups.Numbered, keep uint, doubtAbout func(backups.Numbered) doubt) error {
	var doubts []doubt
	kept := map[doubt][]string{}
	for _, b := range all {
		switch why := doubtAbout(b); {
		case why != "":
			if kept[why] == nil {
				doubts = append(doubts, why)
			}
			kept[why] = append(kept[why], filepath.Base(b.Path))
		case keep > 0:
			keep--
		default:
			if err := os.Remove(b.Path); err != nil {
				return err
			}
		}
	}
	for _, why := range doubts {
		names := kept[why]
		if len(names) > maxNamed {
			names = append(names[:maxNamed], fmt.Sprintf("and %d older ones", len(names)-maxNamed))
		}
		fmt.Fprintf(os.Stderr, "These backups in %s are kept, because %s. Remove them once you do not need their mail:\n  %s\n",
			terminal.Text(filepath.Dir(all[0].Path)), why, strings.Join(names, "\n  "))
	}
	return nil
}

// rotateDatabases rotates the databases in the folder of a new one. Their contents tell their store.
func rotateDatabases(newest string, keep uint) error {
	all, err := backups.List(filepath.Dir(newest))
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(b backups.Numbered) bool { return b.Series != backups.Databases })
	return rotate(all, keep, func(b backups.Numbered) doubt {
		if filepath.Base(b.Path) == filepath.Base(newest) {
			return ""
		}
		switch _, same, err := bolt.HasLaterMail(b.Path, newest); {
		case err != nil:
			return unreadableStore
		case !same:
			return otherStore
		}
		return ""
	})
}

// rotateWhole rotates a series of whole backups. This machine cannot read them if they are encrypted, so their names
// must tell their store: it is the present one from the number first. The backups with a number below from are left alone.
func rotateWhole(folder, series string, first, from int, keep uint) error {
	all, err := backups.List(folder)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(b backups.Numbered) bool {
		return filepath.Ext(b.Series) != filepath.Ext(series) || b.Number < from
	})
	return rotate(all, keep, func(b backups.Numbered) doubt {
		switch {
		case b.Series != series:
			return otherInstallation
		case b.Number < first:
			return unknownStore
		}
		return ""
	})
}
