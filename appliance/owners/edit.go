package owners

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/holdmail/holdmail/appliance/durable"
)

// ErrNotListed means that a DID is not on the list.
var ErrNotListed = errors.New("not on the list")

// Allow adds an owner to the file at path, which it creates if necessary. The owner is a DID, or
// Everyone. If the owner is on the list already, Allow only changes its URL, unless url is "".
// It refuses a URL or a new DID that is mistyped.
func Allow(path, owner, url string) error {
	line := strings.Join(strings.Fields(owner+" "+url), " ")
	added, err := parseEntry(line)
	if err == nil {
		err = entry{url: added.url}.checkForm()
	}
	if err != nil {
		return err
	}
	return edit(path, func(lines []string) ([]string, error) {
		if !slices.ContainsFunc(lines, added.isOn) {
			return append(lines, line), added.checkForm()
		}
		for i := range lines {
			if url != "" && added.isOn(lines[i]) {
				lines[i] = durable.ReplaceEntry(lines[i], line)
			}
		}
		return lines, nil
	})
}

// Deny removes an owner from the file at path. It returns ErrNotListed if the file does not name
// the owner.
func Deny(path, owner string) error {
	removed, err := parseEntry(owner)
	if err != nil {
		return err
	}
	return edit(path, func(lines []string) (kept []string, err error) {
		for _, line := range lines {
			if !removed.isOn(line) {
				kept = append(kept, line)
			}
		}
		if len(kept) == len(lines) {
			return nil, ErrNotListed
		}
		return kept, nil
	})
}

// edit atomically replaces the lines of the file at path with those that change returns. Comments
// are lines, too. It refuses to change a file that is not valid. Concurrent calls wait for each
// other. It replaces a symbolic link instead of its target: the relay owns the data folder, and
// must not choose which file root changes.
func edit(path string, change func(lines []string) ([]string, error)) error {
	folder, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer folder.Close() // also ends the lock
	if err := syscall.Flock(int(folder.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("locking %s: %w", folder.Name(), err)
	}
	old, err := ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var lines []string
	for line := range strings.Lines(string(old)) {
		lines = append(lines, strings.TrimRight(line, "\n"))
	}
	lines, err = change(lines)
	if err != nil {
		return err
	}
	var text []byte
	if len(lines) > 0 {
		text = []byte(strings.Join(lines, "\n") + "\n")
	}
	if bytes.Equal(old, text) {
		return nil
	}
	if len(text) > maxFile {
		return fmt.Errorf("%s would be longer than %d bytes", path, maxFile)
	}
	return replace(path, folder, text)
}

// replace replaces a file, which keeps its owner and mode. A new file belongs to the owner of its
// folder: in the data folder that is the relay, although root runs the command. Others cannot read
// it, because a URL may be a secret.
func replace(path string, folder *os.File, text []byte) error {
	like, err := os.Stat(path)
	mode := fs.FileMode(0o600)
	if err == nil {
		mode = like.Mode().Perm()
	} else if like, err = folder.Stat(); err != nil {
		return err
	}
	return durable.ReplaceFileIf(path, text, mode, func(candidate string) error {
		if os.Geteuid() != 0 {
			return nil // only root can give a file away
		}
		return durable.CopyOwner(candidate, like)
	})
}

// ReadFile returns the decoded text of the list at path, once it has checked that the text is valid.
func ReadFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := readAll(file)
	if err != nil {
		return nil, err
	}
	if _, err := Parse(text); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}
