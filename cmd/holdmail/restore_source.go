package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/backups"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/recovery"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
)

// source is the backup that a restore reads.
type source struct {
	path  string
	kind  whole.Kind
	keys  []whole.RecoveryKey
	older string // path of the backup before it, if a folder was named
}

// findSource finds the backup, and gets its key.
func (r restore) findSource(ctx context.Context) (s source, err error) {
	if whole.HasRecoveryKey(r.File) || whole.HasRecoveryKey(r.Key) {
		return s, errors.New("other users can see a command line, so the recovery key must not be in it: type it when you are asked, or name a file with --key")
	}
	var all []backups.Numbered
	candidates := []backups.Numbered{{Path: r.File}}
	if folder, err := os.Stat(r.File); err != nil {
		return s, cli.AsRoot(err)
	} else if folder.IsDir() {
		if all, err = backups.List(r.File); err != nil {
			return s, cli.AsRoot(err)
		}
		if candidates = recovery.Newest(all); len(candidates) == 0 {
			return s, fmt.Errorf("%s has no backup with a number, such as holdmail-0001.db: mount its disk, or name a file", r.File)
		}
	}
	chosen, err := r.choose(ctx, candidates)
	if err != nil {
		return s, err
	}
	if i := slices.IndexFunc(all, func(b backups.Numbered) bool { return b.Series == chosen.Series && b.Number < chosen.Number }); i >= 0 {
		s.older = all[i].Path
	}
	if len(candidates) == 1 && all != nil {
		fmt.Println("the newest backup is", chosen.Path)
		if all[0] != chosen {
			fmt.Printf("%s is newer, but has less of the relay\n", all[0].Path)
		}
	}
	s.path = chosen.Path
	if s.kind, err = kindOf(s.path); err == nil && s.kind == whole.Encrypted {
		s.keys, err = r.readKeys(ctx)
	}
	return s, cli.AsRoot(err)
}

func kindOf(path string) (whole.Kind, error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	head, err := io.ReadAll(io.LimitReader(file, whole.HeadBytes))
	kind := whole.KindOf(head)
	isDatabase := len(head) >= 20 && string(head[16:20]) == "\xed\xda\x0c\xed" // bbolt's mark
	if err == nil && kind == whole.Other && !isDatabase && (strings.HasSuffix(path, ".age") || strings.HasSuffix(path, ".tar")) {
		err = fmt.Errorf("%s: %w: it does not begin like a backup", path, whole.ErrDamaged)
	}
	return kind, err
}

// choose asks which of the newest backups of several installations is meant.
func (r restore) choose(ctx context.Context, newest []backups.Numbered) (backups.Numbered, error) {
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
	several := fmt.Sprintf("%s has backups of %d installations. The newest of each, the last written first:%s", r.File, len(newest), list)
	if !cli.IsTerminal(os.Stdin) {
		return backups.Numbered{}, fmt.Errorf("%s\nWhich one? Name its file; --dry-run shows what is in it", several)
	}
	answer, err := ask(ctx, several+"\nWhich one? ")
	if err != nil {
		return backups.Numbered{}, err
	}
	n, err := strconv.Atoi(strings.TrimSpace(answer))
	if err != nil || n < 1 || n > len(newest) {
		return backups.Numbered{}, fmt.Errorf("want a number from 1 to %d; nothing was changed", len(newest))
	}
	return newest[n-1], nil
}
