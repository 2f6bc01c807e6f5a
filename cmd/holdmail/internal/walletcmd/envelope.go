package walletcmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
)

const (
	// maxEnvelope is a size limit in bytes, above the limits of all relays.
	maxEnvelope = 64 << 20
	// pipeBytes is how much of an envelope from a pipe is read before it is sent. It is more than relays
	// accept by default.
	pipeBytes = 16 << 20
)

// readEnvelope returns the envelope in a file, or from standard input if path is "".
func readEnvelope(path string) ([]byte, error) {
	f, _, err := openEnvelope(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	envelope, err := io.ReadAll(io.LimitReader(f, maxEnvelope+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("reading the envelope: %w", err)
	case len(envelope) > maxEnvelope:
		return nil, errors.New("the envelope is larger than any relay accepts")
	}
	return envelope, nil
}

// openEnvelope opens the file with an envelope, or standard input if path is "". The
// size is -1 if it is unknown.
func openEnvelope(path string) (envelope io.ReadCloser, size int64, err error) {
	f := os.Stdin
	if path != "" {
		if f, err = os.Open(path); err != nil {
			return nil, 0, err
		}
	}
	stat, err := f.Stat()
	switch {
	case err != nil:
		return nil, 0, err
	case stat.IsDir():
		return nil, 0, fmt.Errorf("%s is a folder", f.Name())
	case stat.Mode()&os.ModeCharDevice != 0:
		return nil, 0, errors.New("there is no envelope: set --file, or send it to standard input")
	case stat.Mode().IsRegular():
		offset, err := f.Seek(0, io.SeekCurrent) // a shell may have read a part of standard input
		return f, max(0, stat.Size()-offset), err
	default:
		return readPipe(f)
	}
}

// readPipe finds out the size of an envelope in a pipe, unless it is very large. If the relay knows the size,
// it can refuse an envelope before it is sent, and the reason is not lost.
func readPipe(f *os.File) (envelope io.ReadCloser, size int64, err error) {
	start, err := io.ReadAll(io.LimitReader(f, pipeBytes))
	if err != nil {
		return nil, 0, err
	}
	if size = int64(len(start)); size == pipeBytes {
		size = -1
	}
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(start), f), f}, size, nil
}
