//go:build unix

package unixsocket

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// shortPath returns a path for a socket. The folder of t.TempDir is too long for one on macOS.
func shortPath(t *testing.T) string {
	folder, err := os.MkdirTemp("", "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(folder) })
	return filepath.Join(folder, "s")
}

func TestAUnixSocketHasTheModeOfTheSettings(t *testing.T) {
	for _, mode := range []os.FileMode{0o600, 0o660, 0o666} {
		path := shortPath(t)
		l, err := Listen(path, mode, "")
		if err != nil {
			t.Fatal(err)
		}
		info, err := os.Lstat(path)
		if err != nil {
			t.Fatal(err)
		}
		if want := os.ModeSocket | mode; info.Mode() != want {
			t.Errorf("mode %v, want %v", info.Mode(), want)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Lstat(path); !os.IsNotExist(err) {
			t.Errorf("the socket exists after Close: %v", err)
		}
	}
}

func TestOnlyAnUnusedSocketIsReplaced(t *testing.T) {
	for _, tt := range []struct {
		name   string
		create func(t testing.TB, path string)
		want   string // in the error; "" for no error
	}{
		{"no file", func(testing.TB, string) {}, ""},
		{"an unused socket", func(t testing.TB, path string) {
			l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
			if err != nil {
				t.Fatal(err)
			}
			l.SetUnlinkOnClose(false)
			l.Close()
		}, ""},
		{"a socket in use", func(t testing.TB, path string) {
			l, err := net.Listen("unix", path)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { l.Close() })
		}, "another process listens on it"},
		{"a file", func(t testing.TB, path string) {
			if err := os.WriteFile(path, []byte("mail"), 0o600); err != nil {
				t.Fatal(err)
			}
		}, "is not a socket"},
		{"a folder", func(t testing.TB, path string) {
			if err := os.Mkdir(path, 0o700); err != nil {
				t.Fatal(err)
			}
		}, "is not a socket"},
		{"a link", func(t testing.TB, path string) {
			if err := os.Symlink(filepath.Dir(path), path); err != nil {
				t.Fatal(err)
			}
		}, "is not a socket"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := shortPath(t)
			tt.create(t, path)
			l, err := Listen(path, 0o600, "")
			if err == nil {
				l.Close()
			} else if _, err := os.Lstat(path); err != nil {
				t.Errorf("the file was removed: %v", err)
			}
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("Listen = %v, want %q", err, tt.want)
			}
		})
	}
}
