// Package hookfile reads and changes the hooks file, and the secrets beside it.
//
// It leaves the syntax of a line to package pull, and tells no running pull of a change.
package hookfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/storage/durable"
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
		if err := CheckURLs(h); err != nil {
			cli.Warn("%s: the hook %s: %v", path, h.Name, err)
		}
	}
}

// CheckURLs returns an error if a URL in the options of a hook is mistyped. Read accepts such a URL, so that it does not
// stop the other hooks of a file.
func CheckURLs(h pull.Hook) error {
	for _, to := range h.To {
		if _, isCommand := target.Command(to); isCommand {
			continue
		}
		if err := spelling.CheckURL(to); err != nil {
			return fmt.Errorf("the URL of to= is mistyped: %w", err)
		}
	}
	if err := spelling.CheckURL(h.Relay); err != nil && h.Relay != "" {
		return fmt.Errorf("the URL of relay= is mistyped: %w", err)
	}
	return nil
}

// lockTimeout is how long a command waits for another one to finish its change.
const lockTimeout = time.Minute

// Lock keeps other commands from changing the file at path and its secrets, until the caller calls unlock. It locks the
// folder, because a change replaces the file. If the folder cannot be locked at all, the caller goes on without the lock.
func Lock(ctx context.Context, path string) (unlock func(), err error) {
	folder, err := filelock.OpenFolder(filepath.Dir(paths.Resolve(path)))
	if err != nil {
		return func() {}, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, lockTimeout, fmt.Errorf("%s: %w", folder.Name(), filelock.ErrBusy))
	defer cancel()
	for errors.Is(filelock.Try(folder, filelock.Exclusive), filelock.ErrBusy) {
		if err := times.Sleep(ctx, 10*time.Millisecond); err != nil {
			folder.Close()
			return nil, err
		}
	}
	return func() { folder.Close() }, nil
}

// Replace replaces the line of a hook in the file at path. Its comment stays.
func Replace(path string, h pull.Hook) error {
	return editLine(path, h, func(line string) string { return replaceLine(line, h) })
}

// Remove removes the line of a hook from the file at path, with the comment at its end.
func Remove(path string, h pull.Hook) error {
	return editLine(path, h, func(string) string { return "" })
}

// editLine changes the line of a hook. The file keeps its other lines, its encoding and its line ends.
func editLine(path string, h pull.Hook, change func(line string) string) error {
	file := durable.TextFile{Path: path}
	saved, err := file.Read()
	if err != nil {
		return err
	}
	text, err := durable.DecodeText([]byte(saved))
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	lines := strings.SplitAfter(text, "\n")
	i := slices.IndexFunc(lines, func(line string) bool { return isLineOf(h, line) })
	if i < 0 {
		return fmt.Errorf("%s has just changed, and has no hook %s any more", path, h.Name)
	}
	lines[i] = change(lines[i])
	changed, err := durable.EncodeLike(saved, strings.Join(lines, ""))
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return file.Replace(changed)
}

func isLineOf(h pull.Hook, line string) bool {
	found, _ := pull.ParseHooks(strings.NewReader(line))
	return len(found) == 1 && found[0].ID == h.ID
}

// replaceLine returns the line of a hook with new options. A # in the quotes of a value begins no comment: what is before it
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

// Unmark saves a file in plain UTF-8 if it has a byte order mark. It fails if the file is not text.
func Unmark(path string) error {
	file := durable.TextFile{Path: path}
	saved, err := file.Read()
	if err != nil {
		return err
	}
	if _, err := durable.DecodeText([]byte(saved)); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if !durable.IsMarked([]byte(saved)) {
		return nil
	}
	return file.Edit(func(text string) string { return text })
}

// AppendLine appends a line to a file, and creates the file if necessary. Only the owner can
// read a new file, since anyone with the id of a hook can send to it.
func AppendLine(path, line string) error {
	if err := Unmark(path); err != nil {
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
	return paths.SyncFolder(filepath.Dir(path))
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
