package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/backups"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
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
	list := ""
	for i, b := range newest {
		list += fmt.Sprintf("\n  %d. %s", i+1, terminal.Text(b.Path))
		if file, err := os.Stat(b.Path); err == nil {
			list += fmt.Sprintf("  %s, %d bytes", file.ModTime().Format(time.DateTime), file.Size())
		}
	}
	several := fmt.Sprintf("%s has backups of %d installations. The newest backup of each, most recent first:%s", r.File, len(newest), list)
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
