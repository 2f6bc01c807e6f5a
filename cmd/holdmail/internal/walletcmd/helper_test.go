package walletcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
)

// wantError fails the test unless the text of err contains want. An empty want means no error.
func wantError(t *testing.T, err error, want string) {
	t.Helper()
	switch {
	case want == "" && err != nil:
		t.Errorf("error = %v, want none", err)
	case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
		t.Errorf("error = %v, want one that contains %q", err, want)
	}
}

// writeFile creates a file in a new folder, and returns its path.
func writeFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func newIdentity(t *testing.T) *identity.Identity {
	t.Helper()
	created, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	return created
}

// savedIdentity saves a new identity with a list of relays, and returns it and its file. With an endpoint it is an address.
func savedIdentity(t *testing.T, endpoint string, relays ...string) (*identity.Identity, string) {
	t.Helper()
	created, err := identity.New()
	if endpoint != "" {
		created, err = identity.NewAddress(endpoint)
	}
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "identity.json")
	if err := created.Save(file); err != nil {
		t.Fatal(err)
	}
	if err := identity.SetRelays(file, relays); err != nil {
		t.Fatal(err)
	}
	opened, err := identity.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	return opened, file
}
