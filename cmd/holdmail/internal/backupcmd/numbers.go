package backupcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/backups"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
)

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
