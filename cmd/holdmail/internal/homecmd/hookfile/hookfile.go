// Package hookfile reads and changes the hooks file, and the secrets beside it.
//
// It leaves the syntax of a line to package pull, and tells no running pull of a change.
package hookfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/storage/filelock"
)

// Read reads the file of hooks at path, and their secrets. A hook whose secrets cannot be read has none.
func Read(path string) ([]pull.Hook, error) {
	f, err := durable.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: holdmail hook new creates it", err)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	hooks, err := pull.ParseHooks(f)
	if err == nil {
		err = CheckSecretNames(hooks)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for i, h := range hooks {
		if h.Verify != "" {
			hooks[i].Secrets, _ = ReadSecrets(path, h) // pull sets its requests aside, and doctor says why
		}
	}
	return hooks, nil
}

// Warn prints a warning for each hook with a mistyped URL.
func Warn(path string, hooks []pull.Hook) {
	for _, h := range hooks {
		if err := h.CheckURLs(); err != nil {
			cli.Warn("%s: the hook %s: %v", path, h.Name, err)
		}
	}
}

// Replace replaces the line of a hook in the file at path. Its comment stays.
func Replace(path string, h pull.Hook) error {
	return durable.TextFile{Path: path}.Edit(func(text string) string {
		lines := strings.SplitAfter(text, "\n")
		for i, line := range lines {
			if isLineOf(h, line) {
				lines[i] = replaceLine(line, h)
			}
		}
		return strings.Join(lines, "")
	})
}

func isLineOf(h pull.Hook, line string) bool {
	found, _ := pull.ParseHooks(strings.NewReader(line))
	return len(found) == 1 && found[0].ID == h.ID
}

// replaceLine returns the line of a hook with new options. A # in the quotes of a path begins no comment: what is before it
// is not a whole line.
func replaceLine(line string, h pull.Hook) string {
	for {
		entry, after := durable.CutComment(line)
		if isLineOf(h, entry) || !strings.Contains(after, "#") {
			return durable.ReplaceEntry(line, h.Line())
		}
		line = strings.TrimSuffix(line, after) + strings.Replace(after, "#", "_", 1)
	}
}

// unmark saves a file in plain UTF-8 if it has a byte order mark or is in UTF-16.
func unmark(path string) error {
	file := durable.TextFile{Path: path}
	saved, err := file.Read()
	if err != nil || !durable.IsMarked([]byte(saved)) {
		return err
	}
	return file.Edit(func(text string) string { return text })
}

// AppendLine appends a line to a file, and creates the file if necessary. Only the owner can
// read a new file, since anyone with the id of a hook can send to it.
func AppendLine(path, line string) error {
	if err := unmark(path); err != nil {
		return err
	}
	f, err := durable.OpenFile(path, os.O_RDWR|appendFlag|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	err = writeLine(f, line)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return durable.SyncNames(filepath.Dir(path))
}

// writeLine appends line to f on a line of its own, and syncs f. After a failure it cuts off what it has written, because
// a part of a line can be a valid hook with a short id, or without its options.
func writeLine(f *os.File, line string) error {
	// The lock keeps that cut away from the line of another command. Some file systems have no locks.
	_ = filelock.Wait(f, filelock.Exclusive)
	before, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	newline, err := missingNewline(f, before)
	if err != nil {
		return err
	}
	_, err = f.WriteString(newline + line + "\n")
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return errors.Join(err, f.Truncate(before))
	}
	return nil
}

// missingNewline returns a newline if the last line of the file does not end with one.
func missingNewline(f *os.File, size int64) (string, error) {
	if size == 0 {
		return "", nil
	}
	last := make([]byte, 1)
	if _, err := f.ReadAt(last, size-1); err != nil || last[0] == '\n' {
		return "", err
	}
	return "\n", nil
}
