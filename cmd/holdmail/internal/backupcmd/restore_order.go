package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/backups"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
)

// maxChoices limits the list of backups from which a user chooses.
const maxChoices = 10

// choice is a backup that may be the newest.
type choice struct {
	path string
	text string // what its content says
}

// comparison is what the contents of a series say about its first backup, which has the highest number.
type comparison struct {
	first      choice
	later      []choice // may be newer than the first; the latest comes first
	foreign    []choice // the newest backup of each other store
	unreadable int      // how many could not be compared
}

// confirmNewest returns the index of the backup to restore in a series, which has the highest number first. It asks if the
// contents say that another backup is newer, because names can change and clocks can be wrong. It also asks if there are
// databases of several stores, because their names do not tell them apart.
func (r Restore) confirmNewest(ctx context.Context, series []backups.Numbered, keys []whole.RecoveryKey) (int, error) {
	var c comparison
	if series[0].Series == backups.Databases {
		c = compareDatabases(ctx, series)
	} else {
		c = compareManifests(ctx, series, keys)
	}
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	if c.unreadable > 0 {
		cli.Warn("%d of the other backups in %s could not be compared with the one that has the highest number: "+
			"they are unreadable or need another recovery key, and may be newer", c.unreadable, r.File)
	}
	choices := slices.Concat([]choice{c.first}, c.foreign, c.later)
	if len(choices) == 1 {
		return 0, nil
	}
	choices = choices[:min(len(choices), maxChoices)]
	list := ""
	for i, c := range choices {
		list += fmt.Sprintf("\n  %d. %s  %s", i+1, terminal.Text(c.path), c.text)
	}
	n, err := askWhich(ctx, c.doubt(r.File)+list, len(choices))
	return slices.IndexFunc(series, func(b backups.Numbered) bool { return b.Path == choices[n].path }), err
}

// doubt says why the user has to choose.
func (c comparison) doubt(folder string) string {
	if len(c.foreign) > 0 {
		return fmt.Sprintf("%s has backups of %d databases, as after a start with an empty data folder or a migration:", folder, 1+len(c.foreign))
	}
	return fmt.Sprintf("the names and the contents of the backups in %s disagree about which is the newest. "+
		"The first has the highest number, but a file may have been renamed or replaced, or a clock was wrong:", folder)
}

// compareManifests compares whole backups. A backup counts as later unless its manifest is older than the first.
func compareManifests(ctx context.Context, series []backups.Numbered, keys []whole.RecoveryKey) (c comparison) {
	first, err := readManifest(series[0].Path, keys)
	if err != nil { // the restore reports it
		return c
	}
	type dated struct {
		choice
		time   time.Time
		number int
	}
	var later []dated
	for _, b := range series[1:] {
		if ctx.Err() != nil {
			return c
		}
		if m, err := readManifest(b.Path, keys); err != nil {
			c.unreadable++
		} else if m.MayFollow(first) {
			later = append(later, dated{choice{b.Path, describe(m)}, m.Time, m.LastNumber()})
		}
	}
	slices.SortStableFunc(later, func(a, b dated) int { return cmp.Or(b.time.Compare(a.time), cmp.Compare(b.number, a.number)) })
	c.first = choice{series[0].Path, describe(first)}
	for _, b := range later {
		c.later = append(c.later, b.choice)
	}
	return c
}

func readManifest(path string, keys []whole.RecoveryKey) (whole.Manifest, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe must not block the command
	if err != nil {
		return whole.Manifest{}, err
	}
	defer file.Close()
	return whole.ReadManifest(file, keys)
}

func describe(m whole.Manifest) string {
	text := fmt.Sprintf("made %s on %.64s", m.Time.Local().Format(time.DateTime), terminal.Line(m.Host))
	if m.LastNumber() > 0 {
		text += fmt.Sprint(" as number ", m.LastNumber())
	}
	return fmt.Sprintf("%s, messages: %d", text, m.Messages)
}
