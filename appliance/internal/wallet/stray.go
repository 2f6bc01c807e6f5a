package wallet

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// FinishSetAside does nothing unless ReplaceIdentity was killed after it had moved an identity, and before it had moved
// its mail. It then moves the mail too, which would otherwise pass to the next identity in file.
func FinishSetAside(file string) error {
	all := AsidesOf(file)
	if paths.IsTaken(file) || !paths.IsTaken(MailOf(file)) || len(all) == 0 || all[0].HasMail() {
		return nil
	}
	entries, _ := os.ReadDir(filepath.Dir(file)) // AsidesOf has just read them
	isNext := func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), filepath.Base(file)+nextMark) }
	if !slices.ContainsFunc(entries, isNext) {
		return nil
	}
	return moveMail(file, all[0].File)
}

// SetAsideMail sets aside the mail folder of an identity file that is missing, if there is such a folder.
func SetAsideMail(file string) error {
	if err := FinishSetAside(file); err != nil || !paths.IsTaken(MailOf(file)) {
		return err
	}
	aside := freeAsideName(file)
	if err := moveMail(file, aside); err != nil {
		return err
	}
	cli.Warn("%s had no identity, and is now %s: pass that folder to --mail to get its mail", MailOf(file), MailOf(aside))
	return nil
}
