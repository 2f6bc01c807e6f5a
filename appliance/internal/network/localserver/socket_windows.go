package localserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/storage/durable"
	"github.com/holdmail/holdmail/storage/filelock"
)

// socketFile is the private file that stands for a socket on Windows. Everybody on the computer can reach its port, so a
// connection begins with a password from each side. Each listener makes new ones: a program that takes the port of a
// dead listener learns a password that opens nothing, and cannot give the other.
//
// The listener also locks the file. The lock tells a listener that is stuck from such a program, since both may be silent.
type socketFile struct {
	Port   uint16 `json:"port"` // on loopback
	Client string `json:"client"`
	Server string `json:"server"`
}

const maxSocketFile = 1 << 10 // bytes

var errNoSocket = errors.New("the path exists and is not a socket")

func loopback(port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port)
}

func listen(path, group string) (net.Listener, error) {
	if group != "" {
		return nil, errors.New("a socket cannot have a group on Windows")
	}
	if err := removeStale(path); err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", loopback(0).String())
	if err != nil {
		return nil, err
	}
	file := socketFile{uint16(l.Addr().(*net.TCPAddr).Port), rand.Text(), rand.Text()}
	text, _ := json.Marshal(file) // cannot fail for these types
	if err := durable.CreateFile(path, text, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	opened, err := durable.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	_ = filelock.Wait(opened, filelock.Exclusive) // on a disk without locks, a stuck listener counts as dead
	return listener{l, path, file, opened}, nil
}

// isLocked reports whether the listener that has written the file still lives.
func isLocked(path string) bool {
	f, err := durable.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	if err := filelock.Try(f, filelock.Shared); err != nil {
		return errors.Is(err, filelock.ErrBusy)
	}
	_ = filelock.Unlock(f) // closing releases it too, but perhaps later
	return false
}

// removeStale removes the file of a listener that has died.
func removeStale(path string) error {
	_, err := readSocketFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case Listens(path):
		return errors.New("another process listens on it")
	}
	return durable.Remove(path)
}

func readSocketFile(path string) (file socketFile, err error) {
	f, err := durable.OpenFile(path, os.O_RDONLY, 0)
	if err != nil {
		return file, err
	}
	defer f.Close()
	if json.NewDecoder(io.LimitReader(f, maxSocketFile)).Decode(&file) != nil || file.Client == "" || file.Server == "" {
		return file, errNoSocket
	}
	return file, nil
}

type listener struct {
	net.Listener
	path   string
	file   socketFile
	locked *os.File // is the file at path
}

// Accept leaves the passwords to the first Read, so that they fall under the server's limits of time and connections.
func (l listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return guarded{conn, sync.OnceValue(func() bool {
		if hears(conn, l.file.Client) && says(conn, l.file.Server) {
			return true
		}
		_ = conn.Close() // a stranger gets no answer
		return false
	})}, nil
}

func (l listener) Close() error {
	if err := l.Listener.Close(); err != nil {
		return err // after an earlier Close, the file may be that of another listener
	}
	return errors.Join(l.locked.Close(), durable.Remove(l.path))
}

// guarded is a connection that ends at once unless its client is admitted.
type guarded struct {
	net.Conn
	admitted func() bool
}

func (c guarded) Read(p []byte) (int, error) {
	if !c.admitted() {
		return 0, io.EOF
	}
	return c.Conn.Read(p)
}

// reach returns a connection to the program that has written the file, without waiting for it if it is stuck.
func reach(path string) (net.Conn, error) {
	if !isLocked(path) {
		return dial(context.Background(), path)
	}
	conn, _, err := connect(context.Background(), path)
	return conn, err
}

// dial returns ErrNotRunning unless the program at the port is the one that has written the file. If that program is
// stuck, dial waits for it as long as for an answer.
func dial(ctx context.Context, path string) (net.Conn, error) {
	conn, file, err := connect(ctx, path)
	if err != nil {
		return nil, err
	}
	timeout, alive := requestTimeout, isLocked(path)
	if alive {
		timeout = AnswerTimeout
	}
	deadline := time.Now().Add(timeout)
	_ = conn.SetDeadline(deadline) // fails only for a closed connection
	if !says(conn, file.Client) || !hears(conn, file.Server) {
		_ = conn.Close()
		if alive && !time.Now().Before(deadline) {
			return nil, os.ErrDeadlineExceeded
		}
		return nil, cmp.Or(ctx.Err(), ErrNotRunning)
	}
	_ = conn.SetDeadline(time.Time{})
	return conn, nil
}

// connect returns a connection to the port that the file names, whichever program has that port.
func connect(ctx context.Context, path string) (net.Conn, socketFile, error) {
	file, err := readSocketFile(path)
	if errors.Is(err, errNoSocket) {
		return nil, file, ErrNotRunning
	}
	if err != nil {
		return nil, file, err
	}
	conn, err := outgoing.Dialer{}.DialContext(ctx, "tcp", loopback(file.Port).String())
	return conn, file, err
}

func says(conn net.Conn, password string) bool {
	_, err := io.WriteString(conn, password)
	return err == nil
}

func hears(conn net.Conn, password string) bool {
	got := make([]byte, len(password))
	_, err := io.ReadFull(conn, got)
	return err == nil && subtle.ConstantTimeCompare(got, []byte(password)) == 1
}
