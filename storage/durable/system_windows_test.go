package durable_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/windows"

	"github.com/holdmail/holdmail/storage/durable"
)

// checkMode checks that only this user and the system are on the access list of a file, whatever mode it was to have.
func checkMode(t testing.TB, path string, _ fs.FileMode) {
	t.Helper()
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		t.Fatal(err)
	}
	// Windows prints some users by an alias, such as LA for the first administrator, so it must print this user too.
	owned, errOwned := windows.SecurityDescriptorFromString("O:" + user.User.Sid.String())
	list, err := windows.GetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err := errors.Join(errOwned, err); err != nil {
		t.Fatal(err)
	}
	entries := strings.Split(list.String(), "(")[1:]
	for _, entry := range entries {
		if !strings.HasSuffix(entry, ";SY)") && !strings.HasSuffix(entry, ";"+strings.TrimPrefix(owned.String(), "O:")+")") {
			t.Errorf("%s has the access list %s, want only the user and the system", path, list)
		}
	}
	if len(entries) == 0 {
		t.Errorf("%s has no access list, so everybody can open it", path)
	}
}

func TestAKeyIsNotRefusedForItsMode(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if err := durable.CreateFile(path, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	if stat, err := os.Stat(path); err != nil || durable.Perm(stat) != 0o600 {
		t.Errorf("got %v, %v; want the permissions 0600", stat, err)
	}
}

func TestAChangeWaitsForAProgramThatHasTheFileOpen(t *testing.T) {
	for name, change := range map[string]func(path string) error{
		"ReplaceFile": func(path string) error { return durable.ReplaceFile(path, []byte("new"), 0o600) },
		"Rename":      func(path string) error { return durable.Rename(path, path+"2") },
		"Remove":      durable.Remove,
	} {
		path := filepath.Join(t.TempDir(), "file")
		scanner, err := os.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := change(path); err == nil {
			t.Errorf("%s succeeds while the file stays open, want an error", name)
		}
		time.AfterFunc(20*time.Millisecond, func() { scanner.Close() })
		if err := change(path); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAFileFromOpenFileIsPrivateAndCanBeRemovedWhileOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	f, err := durable.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	checkMode(t, path, 0o600)
	if err := os.Remove(path); err != nil {
		t.Error(err)
	}
}

func TestAFullDiskIsRecognised(t *testing.T) {
	for number, want := range map[error]bool{windows.ERROR_DISK_FULL: true, windows.ERROR_HANDLE_DISK_FULL: true, windows.ERROR_ACCESS_DENIED: false} {
		if got := durable.IsFull(&fs.PathError{Op: "write", Err: number}); got != want {
			t.Errorf("IsFull(%v) = %t, want %t", number, got, want)
		}
	}
}
