package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/durable"
)

// The files in which one start tells the next where the mail was.
const (
	// storeNote is in the data folder. It names the store, if the relay has read its settings file as it is meant.
	storeNote = "store.txt"
	// literalNote is in the default data folder. It names the data folder of systemd's reading, once the relay has stayed there.
	literalNote = "store-before.txt"
)

// Notes returns the names of the files that Remember writes. No other machine needs them.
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
	if folder := stateFolder(parseEnviron(l.Environ)); folder != "" && l.Config.Engine == "bolt" {
		return writeNote(folder, literalNote, l.Config.DataFolder)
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

// leftBehind returns a problem if the relay has stayed in the folder of systemd's reading, and an edit has led it away from
// the mail there.
func (s Sources) leftBehind(c Config, env map[string]string) (problems []string) {
	before := Config{Engine: "bolt", DataFolder: readNote(stateFolder(env), literalNote)}
	if s.IsEmpty == nil || s.File.Name == "" || !filepath.IsAbs(before.DataFolder) || sameStore(before, c) {
		return nil
	}
	if empty, err := s.IsEmpty(before); err != nil || empty {
		return nil
	}
	return []string{fmt.Sprintf("%s: there is mail in %q, which the relay has used before. Return to that folder with holdmail config set, or remove its %s if the mail has been moved",
		s.File.Name, before.DataFolder, DatabaseName)}
}

// sameStore also knows a folder by another name.
func sameStore(a, b Config) bool {
	first, errFirst := os.Stat(a.DataFolder)
	second, errSecond := os.Stat(b.DataFolder)
	return a.Engine == b.Engine && errFirst == nil && errSecond == nil && os.SameFile(first, second)
}
