package atlogin

import (
	"io"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/holdmail/holdmail/storage/durable"
)

// MaxLog is the size of a log, in bytes, at which it gets the suffix .old and a new one begins.
const MaxLog = 2 << 20

// Log is the path of a private log.
type Log string

// Create creates the log and its folder, and returns an error if it cannot be written.
func (l Log) Create() error {
	if err := durable.MakeFolder(filepath.Dir(string(l))); err != nil {
		return err
	}
	f, err := l.open(0)
	if err != nil {
		return err
	}
	return f.Close()
}

// Capture calls run, and meanwhile sends the standard output and error of the process, and a crash, to the log.
func (l Log) Capture(run func()) error {
	if err := l.Create(); err != nil {
		return err
	}
	from, to, err := os.Pipe()
	if err != nil {
		return err
	}
	defer from.Close()
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		_, _ = io.Copy(l, from) // Write does not fail
	}()
	stdout, stderr := os.Stdout, os.Stderr
	os.Stdout, os.Stderr = to, to
	run()
	os.Stdout, os.Stderr = stdout, stderr
	_ = to.Close() // ends the copy
	<-copied
	return debug.SetCrashOutput(nil, debug.CrashOptions{})
}

// Write drops what it cannot write, because a full disk must not hold up whoever prints. It opens the file each time, so
// that people may remove it, and a second process may write too.
func (l Log) Write(p []byte) (int, error) {
	if f, err := l.open(len(p)); err == nil {
		_, _ = f.Write(p)
		_ = debug.SetCrashOutput(f, debug.CrashOptions{})
		_ = f.Close()
	}
	return len(p), nil
}

// open opens a file that has room for some bytes.
func (l Log) open(bytes int) (*os.File, error) {
	path := string(l)
	file, err := os.Stat(path)
	// On Windows, a program that shows the file may prevent its renaming.
	if err == nil && file.Size()+int64(bytes) > MaxLog && durable.Rename(path, path+".old") != nil {
		if err := os.Truncate(path, 0); err != nil {
			return nil, err
		}
	}
	return durable.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
}
