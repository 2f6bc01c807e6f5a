package torhost_test

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/operator/torhost"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func write(t testing.TB, path, text string, mode fs.FileMode) {
	t.Helper()
	if err := errors.Join(os.WriteFile(path, []byte(text), mode), os.Chmod(path, mode)); err != nil {
		t.Fatal(err)
	}
}

// me returns the user that runs the test, and another returns a different user.
func me(t testing.TB) torhost.User {
	t.Helper()
	who, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	return lookup(t, who.Username)
}

func another(t testing.TB) torhost.User {
	t.Helper()
	if me(t).Name == "nobody" {
		return lookup(t, "daemon")
	}
	return lookup(t, "nobody")
}

func lookup(t testing.TB, name string) torhost.User {
	t.Helper()
	who, err := torhost.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return who
}

const name = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion"

func TestServiceName(t *testing.T) {
	for _, tt := range []struct {
		story, hostname string
		mode            fs.FileMode
		tor             torhost.User
		want, says      string
	}{
		{"Tor's own", name + "\n", 0o700, me(t), name, ""},
		{"whose it is nobody knows", name, 0o700, torhost.User{}, name, ""},
		{"of another user", name, 0o700, another(t), "", "chown -R " + another(t).Name + ": "},
		{"open to a group", name, 0o750, me(t), "", "chmod 700 "},
		{"no name", "relay.example", 0o700, me(t), "", "not contain an onion name"},
	} {
		t.Run(tt.story, func(t *testing.T) {
			dir := t.TempDir()
			write(t, filepath.Join(dir, "hostname"), tt.hostname, 0o600)
			if err := os.Chmod(dir, tt.mode); err != nil {
				t.Fatal(err)
			}
			got, err := torhost.ServiceName(dir, tt.tor)
			if got != tt.want || (err == nil) != (tt.says == "") || err != nil && !strings.Contains(err.Error(), tt.says) {
				t.Errorf("Name = %q, %v; want %q and %q", got, err, tt.want, tt.says)
			}
		})
	}
	if _, err := torhost.ServiceName(filepath.Join(t.TempDir(), "none"), torhost.User{}); !errors.Is(err, torhost.ErrNoName) {
		t.Errorf("Name without a folder = %v, want %v", err, torhost.ErrNoName)
	}
}

func TestCheckTargetAndSocks(t *testing.T) {
	closed := porttest.Closed(t)
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "onion.sock"))
	if err != nil {
		t.Fatal(err)
	}
	socket := l.Addr().String()
	for _, tt := range []struct {
		mode fs.FileMode
		tor  torhost.User
		open bool
	}{
		{0o600, torhost.User{}, true},
		{0o600, me(t), true},
		{0o660, another(t), false},
		{0o664, another(t), false},
		{0o666, another(t), true},
	} {
		if err := os.Chmod(socket, tt.mode); err != nil {
			t.Fatal(err)
		}
		err := torhost.CheckTarget(socket, tt.tor)
		if (err == nil) != tt.open || err != nil && !strings.Contains(err.Error(), "is not accessible to Tor") {
			t.Errorf("Entrance of a socket with mode %v for %q = %v, want it open: %v", tt.mode, tt.tor.Name, err, tt.open)
		}
	}
	l.Close()
	if err := torhost.CheckTarget(socket, me(t)); !errors.As(err, new(*net.OpError)) {
		t.Errorf("Entrance of none = %v", err)
	}
	if err := torhost.CheckSocks(closed); err == nil || !strings.Contains(err.Error(), "no program listens at "+closed) {
		t.Errorf("Socks of none = %v", err)
	}
}

func TestOpenedSince(t *testing.T) {
	dir, at := t.TempDir(), time.Now()
	socket, older, younger := filepath.Join(dir, "onion.sock"), filepath.Join(dir, "older"), filepath.Join(dir, "younger")
	for path, age := range map[string]time.Duration{socket: time.Hour, older: 2 * time.Hour, younger: 0} {
		write(t, path, "", 0o600)
		if err := os.Chtimes(path, at, at.Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		target string
		files  []string
		want   bool
	}{
		{socket, []string{older}, true},
		{socket, []string{older, younger}, false},
		{socket, []string{filepath.Join(dir, "none"), older}, true},
		{filepath.Join(dir, "none"), nil, false},
		{"127.0.0.1:4237", []string{younger}, true},
	} {
		if got := torhost.OpenedSince(tt.target, tt.files...); got != tt.want {
			t.Errorf("OpenedSince(%q, %q) = %v, want %v", tt.target, tt.files, got, tt.want)
		}
	}
}
