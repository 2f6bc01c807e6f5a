package wholebackup

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"testing"

	"filippo.io/age"
)

func TestAPostQuantumKeyOpensItsBackupAndMixesWithNoOther(t *testing.T) {
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	var public PublicKey
	if err := public.UnmarshalText([]byte(identity.Recipient().String() + "\n")); err != nil {
		t.Fatal(err)
	}
	var backup bytes.Buffer
	sealed, err := encrypt(&backup, []PublicKey{public})
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.WriteString(sealed, "mail") // Close reports the error
	if err := sealed.Close(); err != nil {
		t.Fatal(err)
	}
	secret := identity.String()
	for _, saved := range []string{"# public key: " + string(public) + "\n" + secret + "\n", strings.ToLower(secret[:40] + "\n " + secret[40:])} {
		keys, err := FindRecoveryKeys(saved)
		if err != nil || len(keys) != 1 || keys[0].Public() != public {
			t.Fatalf("found %d keys, %v; want the one", len(keys), err)
		}
		opened, err := decrypt(bufio.NewReader(bytes.NewReader(backup.Bytes())), keys)
		if err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(opened); err != nil || string(text) != "mail" {
			t.Errorf("got %q, %v; want the content", text, err)
		}
	}
	if err := new(PublicKey).UnmarshalText([]byte(secret)); err == nil || !strings.Contains(err.Error(), "which is secret") {
		t.Errorf("the secret key as a public one: %v, want a refusal", err)
	}
	classic, err := NewRecoveryKey()
	if err != nil {
		t.Fatal(err)
	}
	if err := CheckKeys([]PublicKey{public, classic.Public()}); err == nil || !strings.Contains(err.Error(), "post-quantum") {
		t.Errorf("both kinds: %v, want a refusal", err)
	}
}
