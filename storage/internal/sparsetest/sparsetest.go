// Package sparsetest writes the copies of stores that tests make. Most of a small store is zeros, so the copies have
// holes in their place, which spares the SD card of a board that runs the tests.
//
// It does not know the format of a store.
package sparsetest

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// blockBytes is the size of the smallest hole.
const blockBytes = 4096

// WriteFile is like os.WriteFile with the mode 0600.
func WriteFile(path string, content []byte) error { return Copy(path, bytes.NewReader(content)) }

// Copy is like WriteFile for the rest of a reader.
func Copy(path string, from io.Reader) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(copyBlocks(f, from), f.Close())
}

// copyBlocks fills an empty file, and leaves out the blocks that have only zeros.
func copyBlocks(to *os.File, from io.Reader) error {
	block, zeros := make([]byte, blockBytes), make([]byte, blockBytes)
	for at := int64(0); ; at += blockBytes {
		n, err := io.ReadFull(from, block)
		if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return err
		}
		if !bytes.Equal(block[:n], zeros[:n]) {
			if _, err := to.WriteAt(block[:n], at); err != nil {
				return err
			}
		}
		if n < blockBytes {
			return to.Truncate(at + int64(n))
		}
	}
}

// CopyFolder copies all files and folders below from. It creates the folder to if necessary.
func CopyFolder(to, from string) error {
	source := os.DirFS(from)
	return fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(to, name), 0o700)
		}
		f, err := source.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		return Copy(filepath.Join(to, name), f)
	})
}
