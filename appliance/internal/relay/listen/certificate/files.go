package certificate

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"syscall"
	"time"
)

// checkInterval is the minimum time between two checks for changed files.
const checkInterval = 2 * time.Second

// Files provides a certificate from two files, and reads them again when they change.
type Files struct {
	chain, key string
	log        *slog.Logger
	readFile   func(string) ([]byte, error)

	mu      sync.Mutex // guards the rest; held while the files are read
	pair    *tls.Certificate
	version version   // of the files that pair was read from
	checked time.Time // when the files were last checked
	problem string    // that was logged last, or "" if the files were valid at the last check
}

// OpenFiles reads a certificate chain and its private key from two PEM files.
func OpenFiles(chain, key string, log *slog.Logger) (*Files, error) {
	f := &Files{chain: chain, key: key, log: log, readFile: os.ReadFile}
	if err := f.read(); err != nil {
		return nil, err
	}
	return f, nil
}

// Certificate implements GetCertificate of tls.Config. It checks at most every two
// seconds whether the files have changed, and then reads them again. If that fails, for
// example because only one of the files has been replaced yet, it returns the old
// certificate and tries again at the next check.
func (f *Files) Certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.checked) < checkInterval {
		return f.pair, nil
	}
	f.checked = time.Now()
	if f.currentVersion() == f.version {
		f.problem = ""
		return f.pair, nil
	}
	if err := f.read(); err != nil {
		f.warn(err.Error())
		return f.pair, nil
	}
	f.problem = ""
	f.log.Info("certificate files reloaded", "until", f.pair.Leaf.NotAfter)
	return f.pair, nil
}

// Problem says why the files could not be used at the last check. It is "" if they could.
func (f *Files) Problem() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.problem
}

// warn logs why the new files cannot be used, unless it has just logged the same cause.
func (f *Files) warn(cause string) {
	if cause != f.problem {
		f.log.Warn("new certificate files cannot be used; keeping the old certificate", "cause", cause)
	}
	f.problem = cause
}

// read replaces the certificate with that in the files. If it fails, it keeps the old
// certificate and version, so that the next check tries again. It determines the version
// before it reads: a change in the meantime is then found at the next check.
func (f *Files) read() error {
	version := f.currentVersion()
	chain, err := f.readFile(f.chain)
	if err != nil {
		return err
	}
	key, err := f.readFile(f.key)
	if err != nil {
		return err
	}
	pair, err := parse(chain, key)
	if err != nil {
		return fmt.Errorf("%s with %s: %w", f.chain, f.key, err)
	}
	f.pair, f.version = pair, version
	return nil
}

// version identifies the content of both files. It changes when a file is replaced or
// changed.
type version struct{ chain, key fileVersion }

func (f *Files) currentVersion() version { return version{versionOf(f.chain), versionOf(f.key)} }

// fileVersion changes when a file is replaced, and when its content or permissions
// change. It is zero if the file does not exist.
type fileVersion struct {
	inode             uint64
	size              int64            // bytes
	modified, changed syscall.Timespec // changed includes the permissions
}

func versionOf(file string) fileVersion {
	var stat syscall.Stat_t
	if err := syscall.Stat(file, &stat); err != nil {
		return fileVersion{}
	}
	return fileVersion{stat.Ino, stat.Size, stat.Mtim, stat.Ctim}
}
