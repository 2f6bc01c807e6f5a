// Package redistest starts Redis servers for tests. It does not know what they are used for.
//
// This package is a part of the program's tests. To run a relay, begin with
// [github.com/holdmail/holdmail/appliance].
package redistest

import (
	"io"
	"math/rand/v2"
	"net"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Server is a Redis or Valkey server that listens on a Unix socket, and on a port if the settings say so.
type Server struct {
	Program  string // "redis-server", unless it is changed before the start
	URL      string // of the Unix socket
	folder   string
	args     []string
	password string
	process  *exec.Cmd
}

// New returns a server that keeps its data in a new folder. It does not run yet. Settings are those of the
// command line of redis-server.
func New(t testing.TB, settings ...string) *Server {
	folder := t.TempDir()
	args := []string{"--port", "0", "--unixsocket", "socket", "--save", "", "--appendonly", "yes", "--appendfsync", "always"}
	return &Server{Program: redisProgram, URL: "unix://" + filepath.Join(folder, "socket"), folder: folder, args: append(args, settings...)}
}

const redisProgram = "redis-server"

// Programs returns the servers that are installed here. Debian 12 has Valkey only in its backports.
func Programs() []string {
	if _, err := exec.LookPath("valkey-server"); err != nil {
		return []string{redisProgram}
	}
	return []string{redisProgram, "valkey-server"}
}

// FreePort returns a port that nothing listens on. It is below those that Linux gives to connections, so that none
// takes it before the server does, and below those of the relays in other tests, which may be between two starts.
// No other test gets the port from FreePort until this one ends, even while its server is down.
func FreePort(t testing.TB) string {
	t.Helper()
	for range 1000 {
		port := strconv.Itoa(5000 + rand.IntN(5000))
		// The name of an abstract socket is a lock among all processes that share the ports.
		lock, err := net.Listen("unix", "@redistest-port-"+port)
		if err != nil {
			continue
		}
		t.Cleanup(func() { lock.Close() })
		if l, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			l.Close()
			return port
		}
	}
	t.Fatal("there is no free port")
	return ""
}

// Start starts the server, and waits until it answers. It ends with the test.
func (s *Server) Start(t testing.TB) {
	t.Helper()
	program, err := exec.LookPath(s.Program)
	if err != nil {
		t.Fatalf("this test needs %s, which .ci/prepare installs: %v", s.Program, err)
	}
	s.process = exec.Command(program, s.args...)
	s.process.Dir = s.folder
	s.process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL} // also ends it when the tests time out
	// The children of the server inherit this pipe, so Wait waits for them too.
	s.process.Stdout = io.Discard
	if err := s.process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Kill(t) })
	WaitFor(t, s.Program+" does not answer", func() bool {
		c, err := s.dial()
		if err != nil {
			return false
		}
		defer c.Close()
		_, err = c.Do("PING")
		return err == nil
	})
}

func (s *Server) dial() (redis.Conn, error) {
	return redis.Dial("unix", filepath.Join(s.folder, "socket"), redis.DialPassword(s.password))
}

// WaitFor waits until done returns true, for a busy machine too.
func WaitFor(t testing.TB, problem string, done func() bool) {
	t.Helper()
	for range 6000 {
		if done() {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal(problem)
}

// PID returns the process id of the server.
func (s *Server) PID() int { return s.process.Process.Pid }

// Kill ends the server at once, as a crash does. It also ends the children that write files for it.
func (s *Server) Kill(testing.TB) {
	if s.process.ProcessState == nil { // after Wait, another process may have the id
		_ = syscall.Kill(-s.PID(), syscall.SIGKILL)
		_ = s.process.Wait()
	}
}

// Signal sends a signal to the server.
func (s *Server) Signal(t testing.TB, signal syscall.Signal) {
	t.Helper()
	if err := s.process.Process.Signal(signal); err != nil {
		t.Fatal(err)
	}
}

// Do sends a command to the server, and returns its reply.
func (s *Server) Do(t testing.TB, command string, args ...any) any {
	t.Helper()
	c, err := s.dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	reply, err := c.Do(command, args...)
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return reply
}

// Says reports whether the server's INFO has text. A server that cannot answer now, as when its role changes, says
// nothing.
func (s *Server) Says(text string) bool {
	c, err := s.dial()
	if err != nil {
		return false
	}
	defer c.Close()
	info, err := redis.String(c.Do("INFO"))
	return err == nil && strings.Contains(info, text)
}

// Text returns the reply to a command as text. A missing value is "".
func (s *Server) Text(t testing.TB, command string, args ...any) string {
	t.Helper()
	text, _ := s.Do(t, command, args...).([]byte)
	return string(text)
}
