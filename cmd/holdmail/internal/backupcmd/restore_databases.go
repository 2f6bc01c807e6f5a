package backupcmd

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/backups"
	"github.com/holdmail/holdmail/storage/bolt"
)

// compareDatabases is like compareManifests for databases, which have no manifest.
func compareDatabases(ctx context.Context, series []backups.Numbered) (c comparison) {
	first := series[0].Path
	if _, _, err := bolt.HasLaterMail(first, first); err != nil { // the restore reports it
		return c
	}
	c.first = databaseChoice(first, "has the highest number")
	for _, b := range series[1:] {
		if ctx.Err() != nil {
			return c
		}
		switch later, sameStore, err := bolt.HasLaterMail(b.Path, first); {
		case err != nil:
			c.unreadable++
		case !sameStore:
			c.addForeign(b.Path)
		case later:
			c.addLater(b.Path)
		}
	}
	return c
}

// addLater adds a database that has later mail than the first.
func (c *comparison) addLater(path string) {
	at := 0
	for ; at < len(c.later); at++ {
		if later, _, _ := bolt.HasLaterMail(path, c.later[at].path); later { // both were read before
			break
		}
	}
	c.later = slices.Insert(c.later, at, databaseChoice(path, "was made after more mail had arrived"))
	c.later = c.later[:min(len(c.later), maxChoices)]
}

// addForeign keeps the newest database of each other store. The databases come with falling numbers.
func (c *comparison) addForeign(path string) {
	added := databaseChoice(path, "is the newest of another database")
	for i, other := range c.foreign {
		later, sameStore, _ := bolt.HasLaterMail(path, other.path) // both were read before
		if later {
			c.foreign[i] = added
		}
		if sameStore {
			return
		}
	}
	c.foreign = append(c.foreign, added)
}

// databaseChoice adds the time and the size of a file to its description.
func databaseChoice(path, text string) choice {
	if file, err := os.Stat(path); err == nil {
		text += fmt.Sprintf("; %s, %d bytes", file.ModTime().Format(time.DateTime), file.Size())
	}
	return choice{path, text}
}
