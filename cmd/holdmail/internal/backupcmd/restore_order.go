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
	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
	"github.com/holdmail/holdmail/storage/bolt"
)

// maxChoices limits the list of backups from which a user chooses.
const maxChoices = 10

// choice is a backup that may be the newest.
type choice struct {
	path string
	text string // what its content says
}

// confirmNewest returns the index of the backup to restore in a series, which has the highest number first. It asks if the
// contents say that another backup is newer, because names can change and clocks can be wrong.
func (r Restore) confirmNewest(ctx context.Context, series []backups.Numbered, keys []whole.RecoveryKey) (int, error) {
	var choices []choice
	if series[0].Series == backups.Databases {
		choices = laterDatabases(ctx, series)
	} else {
		choices = laterManifests(ctx, series, keys)
	}
	if len(choices) < 2 || ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	choices = choices[:min(len(choices), maxChoices)]
	list := ""
	for i, c := range choices {
		list += fmt.Sprintf("\n  %d. %s  %s", i+1, terminal.Text(c.path), c.text)
	}
	n, err := askWhich(ctx, fmt.Sprintf("the names and the contents of the backups in %s disagree about which is the newest. "+
		"The first has the highest number, but a file may have been renamed or replaced, or a clock was wrong:%s", r.File, list), len(choices))
	return slices.IndexFunc(series, func(b backups.Numbered) bool { return b.Path == choices[n].path }), err
}

// laterManifests returns the first backup of a series, and then those whose manifests are not older, the latest first. It
// leaves out what the keys do not open.
func laterManifests(ctx context.Context, series []backups.Numbered, keys []whole.RecoveryKey) (choices []choice) {
	first, err := readManifest(series[0].Path, keys)
	if err != nil { // the restore reports it
		return nil
	}
	type dated struct {
		choice
		time   time.Time
		number int
	}
	var later []dated
	for _, b := range series[1:] {
		if ctx.Err() != nil {
			return nil
		}
		if m, err := readManifest(b.Path, keys); err == nil && m.MayFollow(first) {
			later = append(later, dated{choice{b.Path, describe(m)}, m.Time, m.LastNumber()})
		}
	}
	slices.SortStableFunc(later, func(a, b dated) int { return cmp.Or(b.time.Compare(a.time), cmp.Compare(b.number, a.number)) })
	choices = []choice{{series[0].Path, describe(first)}}
	for _, b := range later {
		choices = append(choices, b.choice)
	}
	return choices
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

// laterDatabases is like laterManifests for databases, which have no manifest.
func laterDatabases(ctx context.Context, series []backups.Numbered) []choice {
	choices := []choice{{series[0].Path, "has the highest number"}}
	for _, b := range series[1:] {
		if ctx.Err() != nil || !bolt.HasLaterMail(b.Path, series[0].Path) {
			continue
		}
		at := 1
		for at < len(choices) && !bolt.HasLaterMail(b.Path, choices[at].path) {
			at++
		}
		choices = slices.Insert(choices, at, choice{b.Path, "was made after more mail had arrived"})
		choices = choices[:min(len(choices), maxChoices)]
	}
	return choices
}
