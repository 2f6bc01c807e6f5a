package sendcmd

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/storage/durable"
)

// spoolMemoryBytes is more than a usual envelope holds, so that a message without parts needs no disk.
const spoolMemoryBytes = 3 << 20

var errEndless = fmt.Errorf("the message is too large: no relay takes more than %s", cli.FileSize(sending.MaxDraftBytes))

// spool keeps the pipes and the packed folders of a draft, one after the other. Their size must be known before they are
// sent, and they are read twice. Its file has no name, so nothing stays after a crash.
type spool struct {
	folder   string // the mail folder, because the one for temporary files may be memory
	maxBytes int64

	size   int64
	memory []byte
	file   *os.File // nil while all is in memory
}

func (s *spool) Write(p []byte) (int, error) {
	s.size += int64(len(p))
	if s.size > s.maxBytes {
		return 0, errEndless
	}
	if s.size <= spoolMemoryBytes {
		s.memory = append(s.memory, p...)
		return len(p), nil
	}
	if err := s.writeToDisk(p); err != nil {
		return 0, fmt.Errorf("keeping a copy in %s: %w", s.folder, withoutPath(err))
	}
	return len(p), nil
}

func (s *spool) writeToDisk(p []byte) (err error) {
	if s.file == nil {
		if s.file, err = createUnlinked(s.folder); err != nil {
			return err
		}
		p, s.memory = append(s.memory, p...), nil
	}
	_, err = s.file.Write(p)
	return err
}

func createUnlinked(folder string) (*os.File, error) {
	if err := owned.MakeFolder(folder); err != nil {
		return nil, err
	}
	path := filepath.Join(folder, ".spool-"+rand.Text())
	f, err := owned.OpenFile(path, os.O_RDWR|os.O_EXCL)
	if err != nil {
		return nil, err
	}
	if err := durable.Remove(path); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (s *spool) ReadAt(p []byte, offset int64) (int, error) {
	if s.file == nil {
		return bytes.NewReader(s.memory).ReadAt(p, offset)
	}
	return s.file.ReadAt(p, offset)
}

// attach adds to a draft what write writes to the spool.
func (s *spool) attach(d *sending.Draft, name string, write func(io.Writer) error) error {
	start := s.size
	if err := write(s); err != nil {
		return err
	}
	size := s.size - start
	d.AttachReader(name, size, func() (io.ReadCloser, error) { return section{io.NewSectionReader(s, start, size)}, nil })
	return nil
}

// close frees the space on the disk. The draft cannot be read afterwards.
func (s *spool) close() {
	if s.file != nil {
		s.file.Close()
	}
}

// section is like io.NopCloser, and stays an io.ReaderAt.
type section struct{ *io.SectionReader }

func (section) Close() error { return nil }
