// Package wallettest has the identities, stand-ins and checks that the tests of the wallet's commands share.
//
// The program does not import it.
package wallettest

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// WantError fails the test unless the text of err contains want. An empty want means no error.
func WantError(t *testing.T, err error, want string) {
	t.Helper()
	switch {
	case want == "" && err != nil:
		t.Errorf("error = %v, want none", err)
	case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
		t.Errorf("error = %v, want one that contains %q", err, want)
	}
}

// WriteFile creates a file in a new folder, and returns its path.
func WriteFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// NewIdentity returns an identity that only signs.
func NewIdentity(t *testing.T) *identity.Identity {
	t.Helper()
	created, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	return created
}

// NewAddress is like identity.NewAddress, but the address has no recovery phrase. The search for one takes 65,536 hashes.
func NewAddress(t testing.TB, endpoint string, fallbacks ...string) *identity.Identity {
	t.Helper()
	public, signing, errSigning := ed25519.GenerateKey(nil)
	agreement, errAgreement := ecdh.X25519().GenerateKey(rand.Reader)
	if err := errors.Join(errSigning, errAgreement); err != nil {
		t.Fatal(err)
	}
	id, encode := string(did.PeerAddress(agreement.PublicKey(), public, append([]string{endpoint}, fallbacks...)...)), base64.RawURLEncoding.EncodeToString
	file := fmt.Appendf(nil, `{"did": %q, "kid": %q, "relays": [%q],
		"privateKeyJwk": {"kty": "OKP", "crv": "Ed25519", "d": %q}, "agreementKeyJwk": {"kty": "OKP", "crv": "X25519", "d": %q}}`,
		id, id+did.AddressKey, endpoint, encode(signing.Seed()), encode(agreement.Bytes()))
	created, err := identity.Import(id, file, identity.Position{})
	if err != nil {
		t.Fatal(err)
	}
	return created
}

// SavedIdentity saves a new identity with a list of relays, and returns it and its file. With an endpoint it is from NewAddress.
func SavedIdentity(t *testing.T, endpoint string, relays ...string) (*identity.Identity, string) {
	t.Helper()
	if endpoint == "" {
		return Save(t, NewIdentity(t), relays...)
	}
	return Save(t, NewAddress(t, endpoint), relays...)
}

// Save saves an identity with a list of relays in a new folder, and returns it and its file.
func Save(t *testing.T, created *identity.Identity, relays ...string) (*identity.Identity, string) {
	t.Helper()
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

// Parse parses and validates a command line for a struct of commands, and does not run it.
func Parse[Commands any](t *testing.T, line string) (c Commands, err error) {
	t.Helper()
	parser, err := kong.New(&c, cli.Spellings())
	if err != nil {
		t.Fatal(err)
	}
	_, err = parser.Parse(strings.Fields(line))
	return c, err
}

// Printed returns what run writes to standard output and standard error.
func Printed(t *testing.T, run func() error) (stdout, stderr string) {
	t.Helper()
	var texts [2]string
	out, errs := os.Stdout, os.Stderr
	defer func() { os.Stdout, os.Stderr = out, errs }()
	for i, stream := range []**os.File{&os.Stdout, &os.Stderr} {
		f, err := os.CreateTemp(t.TempDir(), "")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		*stream = f
		texts[i] = f.Name()
	}
	if err := run(); err != nil {
		t.Fatal(err)
	}
	for i, name := range texts {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		texts[i] = string(text)
	}
	return texts[0], texts[1]
}

// WantTemporary fails the test unless err has the exit code for "retry later" exactly if want is true.
func WantTemporary(t *testing.T, err error, want bool) {
	t.Helper()
	got := cli.IsTemporary(err)
	if got != want {
		t.Errorf("%v: temporary = %v, want %v", err, got, want)
	}
}

// WithFullStderr calls run while each write to standard error fails, as on a full disk.
func WithFullStderr(t *testing.T, run func()) {
	t.Helper()
	full, err := os.Open(WriteFile(t, "stderr", "")) // only for reading
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	defer func(before *os.File) { os.Stderr = before }(os.Stderr)
	os.Stderr = full
	run()
}

// OpenBriefly keeps a file open for a moment, as a virus scanner does. Windows then neither renames nor removes it.
func OpenBriefly(t *testing.T, path string) {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(100*time.Millisecond, func() { f.Close() })
	t.Cleanup(func() { f.Close() })
}

// WantSaid fails the test unless a command has said want exactly once. An empty want means that it has said nothing.
func WantSaid(t *testing.T, said, want string) {
	t.Helper()
	switch count := strings.Count(said, want); {
	case want == "" && said != "":
		t.Errorf("the command has said %q, want nothing", said)
	case want != "" && count != 1:
		t.Errorf("the command has said %q, want %q once", said, want)
	}
}
