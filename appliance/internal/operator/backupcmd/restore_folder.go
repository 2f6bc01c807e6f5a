package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/operator/backups"
	"github.com/holdmail/holdmail/appliance/internal/operator/recovery"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/storage/bolt"
)

// openInFolder opens the newest backup in the folder, and gets its key.
func (r Restore) openInFolder(ctx context.Context) (s source, err error) {
	all, err := backups.List(r.File)
	if err != nil {
		return s, err
	}
	candidates := recovery.Newest(all)
	if len(candidates) == 0 {
		return s, noBackupIn(r.File)
	}
	newest, err := r.choose(ctx, candidates)
	if err != nil {
		return s, err
	}
	series := slices.DeleteFunc(slices.Clone(all), func(b backups.Numbered) bool { return b.Series != newest.Series })
	if s, err = r.open(ctx, sourceIn(series, 0)); err != nil {
		return s, err
	}
	chosen, err := r.confirmNewest(ctx, series, s.keys)
	if err != nil {
		return s, errors.Join(err, s.file.Close())
	}
	if chosen > 0 {
		other := sourceIn(series, chosen)
		other.keys = s.keys
		s.file.Close() // it was only read
		return r.open(ctx, other)
	}
	if len(candidates) == 1 {
		fmt.Println("the newest backup is", newest.Path)
		if all[0] != newest {
			fmt.Printf("%s is newer, but less complete\n", all[0].Path)
		}
	}
	return s, nil
}

// sourceIn returns backup i of a series, which is not open yet.
func sourceIn(series []backups.Numbered, i int) source {
	s := source{path: series[i].Path}
	if i+1 < len(series) {
		s.older = series[i+1].Path
	}
	return s
}

// noBackupIn returns the error for a folder without backups. It looks one level down, because people often name the mount
// point of the right disk.
func noBackupIn(folder string) error {
	entries, _ := os.ReadDir(folder) // the caller has read it
	for _, e := range entries {
		inner := filepath.Join(folder, e.Name())
		if !e.IsDir() {
			continue
		}
		if all, _ := backups.List(inner); len(all) > 0 {
			return fmt.Errorf("%s contains no backup, but %s does: name that folder", folder, terminal.Text(inner))
		}
	}
	return fmt.Errorf("%s contains no numbered backup: mount its disk, or name a file", folder)
}

// choose asks which of the newest backups of several installations is meant.
func (r Restore) choose(ctx context.Context, newest []backups.Numbered) (backups.Numbered, error) {
	if len(newest) == 1 {
		return newest[0], nil
	}
	var list strings.Builder
	for i, b := range newest {
		fmt.Fprintf(&list, "\n  %d. %s", i+1, terminal.Text(b.Path))
		if file, err := os.Stat(b.Path); err == nil {
			fmt.Fprintf(&list, "  %s, %d bytes", file.ModTime().Format(time.DateTime), file.Size())
		}
	}
	several := fmt.Sprintf("%s has backups of %d installations. The newest backup of each, most recent first:%s", r.File, len(newest), list.String())
	i, err := askWhich(ctx, several, len(newest))
	return newest[i], err
}

// askWhich shows a text that ends in a numbered list of n backups, and returns the index of the chosen one, or 0 with an
// error. Without a terminal, the error says how to choose.
func askWhich(ctx context.Context, text string, n int) (int, error) {
	if !cli.IsTerminal(os.Stdin) {
		return 0, fmt.Errorf("%s\nWhich one? Name its file; --dry-run shows what is in it", text)
	}
	answer, err := cli.Ask(ctx, text+"\nWhich one? ")
	if err != nil {
		return 0, err
	}
	chosen, err := strconv.Atoi(strings.TrimSpace(answer))
	if err != nil || chosen < 1 || chosen > n {
		return 0, fmt.Errorf("the answer must be a number from 1 to %d; nothing was changed", n)
	}
	return chosen - 1, nil
}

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
func (r Restore) confirmNewest(ctx context.Context, series []backups.Numbered, keys []wholebackup.RecoveryKey) (int, error) {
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
	var list strings.Builder
	for i, c := range choices {
		fmt.Fprintf(&list, "\n  %d. %s  %s", i+1, terminal.Text(c.path), c.text)
	}
	n, err := askWhich(ctx, c.doubt(r.File)+list.String(), len(choices))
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
func compareManifests(ctx context.Context, series []backups.Numbered, keys []wholebackup.RecoveryKey) (c comparison) {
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

func readManifest(path string, keys []wholebackup.RecoveryKey) (wholebackup.Manifest, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe must not block the command
	if err != nil {
		return wholebackup.Manifest{}, err
	}
	defer file.Close()
	return wholebackup.ReadManifest(file, keys)
}

func describe(m wholebackup.Manifest) string {
	text := fmt.Sprintf("made %s on %.64s", m.Time.Local().Format(time.DateTime), terminal.Line(m.Host))
	if m.LastNumber() > 0 {
		text += fmt.Sprint(" as number ", m.LastNumber())
	}
	return fmt.Sprintf("%s, messages: %d", text, m.Messages)
}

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
