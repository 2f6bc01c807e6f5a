package walletcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	// maxEnvelope is a size limit in bytes, above the limits of all relays.
	maxEnvelope = 64 << 20
	// pipeBytes is how much of an envelope from a pipe is read before it is sent. It is more than relays
	// accept by default.
	pipeBytes = 16 << 20
)

// envelopeFile reads an envelope from a file or from standard input. It changes no byte, unless the file has a byte order
// mark, which no relay accepts.
type envelopeFile struct {
	io.Reader
	io.Closer
	name  string
	size  int64       // -1 if it is unknown
	start io.ReaderAt // reads the envelope again: all of it if size is known
}

// openEnvelope opens the file with an envelope, or standard input if path is "".
func openEnvelope(path string) (e *envelopeFile, err error) {
	f := os.Stdin
	if path != "" {
		if f, err = os.Open(path); err != nil {
			return nil, err
		}
	}
	e = &envelopeFile{Closer: f, name: cmp.Or(path, "standard input")}
	stat, err := f.Stat()
	switch {
	case err != nil:
	case stat.IsDir():
		err = fmt.Errorf("%s is a folder", f.Name())
	case stat.Mode()&os.ModeCharDevice != 0:
		err = errors.New("there is no envelope: set --file, or send it to standard input")
	case stat.Mode().IsRegular():
		var offset int64
		offset, err = f.Seek(0, io.SeekCurrent) // a shell may have read a part of standard input
		e.Reader, e.size = f, max(0, stat.Size()-offset)
		e.start = io.NewSectionReader(f, offset, e.size)
	default:
		err = e.readPipe(f)
	}
	if err != nil {
		return nil, err
	}
	return e, e.decode()
}

// readPipe finds out the size of an envelope in a pipe, unless it is very large. If the relay knows the size,
// it can refuse an envelope before it is sent, and the reason is not lost.
func (e *envelopeFile) readPipe(f *os.File) error {
	start, err := io.ReadAll(io.LimitReader(f, pipeBytes))
	e.size = int64(len(start))
	if e.size == pipeBytes {
		e.size = -1
	}
	e.Reader, e.start = io.MultiReader(bytes.NewReader(start), f), bytes.NewReader(start)
	return err
}

func (e *envelopeFile) decode() error {
	mark := make([]byte, 3)
	n, _ := e.start.ReadAt(mark, 0) // a later read reports the same error
	if !durable.IsMarked(mark[:n]) {
		return nil
	}
	text, err := durable.ReadText(e.Reader, maxEnvelope)
	if err != nil {
		return fmt.Errorf("%s: %w", e.name, err)
	}
	decoded := bytes.NewReader([]byte(text))
	e.Reader, e.start, e.size = decoded, decoded, decoded.Size()
	return nil
}

// readAll returns the whole envelope.
func (e *envelopeFile) readAll() ([]byte, error) {
	envelope, err := io.ReadAll(io.LimitReader(e, maxEnvelope+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("reading the envelope: %w", err)
	case len(envelope) > maxEnvelope:
		return nil, errors.New("the envelope is larger than any relay accepts")
	}
	return envelope, nil
}

// explain adds the file, the line and the cause to the error of a relay that has refused an envelope that is not JSON.
func (e *envelopeFile) explain(err error) error {
	if refused, ok := errors.AsType[*client.Error](err); !ok || refused.Status != http.StatusBadRequest || e.size < 0 {
		return err
	}
	if _, cause := durable.ReadJSON(io.NewSectionReader(e.start, 0, e.size), maxEnvelope); cause != nil {
		return fmt.Errorf("%w; %s: %w", err, e.name, cause)
	}
	return err
}
