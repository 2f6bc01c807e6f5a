package relayfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// The files in which one start tells the next where the mail was.
const (
	// storeNote is in the data folder. It names the store, if the relay has read its settings file as it is meant.
	storeNote = "store.txt"
	// literalNote is in the default data folder. An older version has written the data folder of systemd's reading into it.
	literalNote = "store-before.txt"
)

// Notes returns the names of the files that name the store of the last start. No other machine needs them.
func Notes() []string { return []string{storeNote, literalNote} }

// LastStore returns the store that a data folder names as that of its last start, or "".
func LastStore(dataFolder string) string { return readNote(dataFolder, storeNote) }

// LiteralFolder returns the data folder of systemd's reading in which an older version has stayed, or "".
func LiteralFolder(stateFolder string) string { return readNote(stateFolder, literalNote) }

// ForgetStore removes the note that LastStore reads.
func ForgetStore(dataFolder string) error {
	if err := os.Remove(filepath.Join(dataFolder, storeNote)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// NoteStore writes the note that LastStore reads.
func NoteStore(dataFolder, store string) error {
	if LastStore(dataFolder) == store {
		return nil
	}
	if err := durable.MakeFolder(dataFolder); err != nil {
		return err
	}
	return durable.ReplaceFile(filepath.Join(dataFolder, storeNote), []byte(store), 0o600)
}

// readNote returns "" if the note is missing. Root may be reading, so it opens only a plain file.
func readNote(folder, name string) string {
	path := filepath.Join(folder, name)
	if stat, err := os.Lstat(path); err != nil || !stat.Mode().IsRegular() || folder == "" {
		return ""
	}
	text, _ := envfile.ReadSaved(path)
	return string(text)
}
