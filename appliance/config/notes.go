package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/durable"
)

// The files in which one start tells the next where the mail was.
const (
	// storeNote is in the data folder. It names the store, if the relay has read its settings file as it is meant.
	storeNote = "store.txt"
	// literalNote is in the default data folder. An older version has written the data folder of systemd's reading into it.
	literalNote = "store-before.txt"
)

// StoresName is the name of the folder in Config.StateFolder in which each relay records the stores that it has used.
const StoresName = "stores"

// Notes returns the names of the files that name the store of the last start. No other machine needs them.
func Notes() []string { return []string{storeNote, literalNote} }

// Remember tells the next start which store the relay has used. Call it once the relay has opened that.
func (l Loaded) Remember() error {
	switch c := l.Config; {
	case c.File == "", c.Engine == "memory":
		return nil
	case l.Literal == nil:
		return writeNote(c.DataFolder, storeNote, c.Store())
	}
	if err := os.Remove(filepath.Join(l.Config.DataFolder, storeNote)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func writeNote(folder, name, text string) error {
	if readNote(folder, name) == text {
		return nil
	}
	if err := durable.MakeFolder(folder); err != nil {
		return err
	}
	return durable.ReplaceFile(filepath.Join(folder, name), []byte(text), 0o600)
}

// readNote returns "" if the note is missing. Root may be reading, so it opens only a plain file.
func readNote(folder, name string) string {
	path := filepath.Join(folder, name)
	if stat, err := os.Lstat(path); err != nil || !stat.Mode().IsRegular() || folder == "" {
		return ""
	}
	text, _ := readSaved(path)
	return string(text)
}

func lastStore(c Config) string { return readNote(c.DataFolder, storeNote) }

// Noted returns the store that the data folder names as that of its last start, and the data folder of systemd's reading
// in which an older version has stayed. Each is "" if there is no such note.
func (c Config) Noted() (last, literal string) {
	if c.File != "" {
		literal = readNote(c.StateFolder, literalNote)
	}
	return lastStore(c), literal
}
