package inbox

import (
	"cmp"
	"os"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// repeatsFolder has the envelopes that release 13 has saved, and has not yet compared with the messages that they may repeat.
const repeatsFolder = "repeats"

// Convert brings the folder of an older release up to date.
func (in Inbox) Convert() error {
	for _, name := range []string{"repeated", "deleted-whole"} {
		owned.RemoveAll(in.path(name)) // what stays only takes up space
	}
	return in.adoptRepeats()
}

// adoptRepeats makes new entries of the envelopes in repeatsFolder.
func (in Inbox) adoptRepeats() error {
	folder := in.path(repeatsFolder)
	if !paths.IsTaken(folder) {
		return nil
	}
	repeats, err := in.list(repeatsFolder, func(name string) (Entry, bool) { return Entry{ID: name}, true })
	err = cmp.Or(err, owned.MakeFolder(in.path(newFolder)))
	for _, e := range repeats {
		if failed := durable.Rename(e.Path, in.path(newFolder, e.ID)); paths.IsTaken(e.Path) { // another process may have moved it
			err = cmp.Or(err, failed)
		}
	}
	if err := cmp.Or(err, in.syncNames()); err != nil {
		return err
	}
	removeAbandoned(folder, time.Now())
	os.Remove(folder) // this fails if release 13 is still saving an envelope there
	return nil
}
