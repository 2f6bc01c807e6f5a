package pairing

import (
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/windows"

	"github.com/holdmail/holdmail/appliance/internal/hooks/keyfile"
)

func TestABoundKeyStaysPrivate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "relay.json")
	if _, err := Create(path, false); err != nil {
		t.Fatal(err)
	}
	if err := keyfile.Bind(path, keyfile.Computer{ID: "1", Name: "laptop"}); err != nil {
		t.Fatal(err)
	}
	list, err := windows.GetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil || strings.Count(list.String(), "(A;") != 2 {
		t.Errorf("the access list is %v, %v; want only the user and the system", list, err)
	}
}
