package backupcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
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

// addNumber puts the number of a backup into its manifest. The file is nil for standard output.
func (w *wholeBackup) addNumber(dataFolder string, file *backups.File) error {
	numbers := recovery.Numbers{Folder: dataFolder}
	if last, known := numbers.Last(); known {
		w.Manifest.Number = &last
	}
	if file == nil {
		return nil
	}
	number, err := numbers.Plan(file)
	if number > 0 {
		w.Manifest.Number = &number
	}
	return err
}

// noteStore records the store of a backup with a number, and returns the number from which all backups are of that store.
// If that cannot be recorded, it is this backup's own.
func (w *wholeBackup) noteStore(dataFolder string, file *backups.File) (first int) {
	if file == nil {
		return 0
	}
	numbers := recovery.Numbers{Folder: dataFolder}
	number, err := numbers.Plan(file)
	if err != nil || number == 0 { // addNumber has reported the error
		return number
	}
	first, err = numbers.FirstOf(w.store, number)
	if err != nil {
		cli.Warn("the store of this backup is not recorded, so --keep may never remove it: %v", err)
	}
	return first
}

// takeNumber records the number of a backup that is about to be finished. A backup whose number may repeat is better than
// none, so a failure is only a warning.
func takeNumber(dataFolder string, file *backups.File) {
	warnOfNumbers(recovery.Numbers{Folder: dataFolder}.Take(file))
}

// continueNumbers makes the backups of a restored relay go on above the restored one, and above those beside it.
// Parameter recorded is the number in its manifest, or nil.
func (s source) continueNumbers(dataFolder string, recorded *int) {
	last, known := 0, recorded != nil
	if known {
		last = *recorded
	}
	if !s.isStream() {
		beside, _ := backups.List(filepath.Dir(s.path)) // none if the folder cannot be read
		if slices.ContainsFunc(beside, func(b backups.Numbered) bool { return filepath.Base(b.Path) == filepath.Base(s.path) }) {
			last, known = max(last, beside[0].Number), true
		}
	}
	warnOfNumbers(recovery.Numbers{Folder: dataFolder}.Continue(last, known))
}

// carryNumbers makes the backups of one data folder go on above the backups of another, if it had any.
func carryNumbers(from, to string) {
	if last, known := (recovery.Numbers{Folder: from}).Last(); last > 0 || !known {
		warnOfNumbers(recovery.Numbers{Folder: to}.Continue(last, known))
	}
}

func warnOfNumbers(err error) {
	if err != nil {
		fmt.Fprintf(os.Stderr, "holdmail: warning: the number of the last backup is not recorded, so a later backup may repeat it: %v\n", err)
	}
}
