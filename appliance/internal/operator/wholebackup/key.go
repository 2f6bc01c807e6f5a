package wholebackup

import (
	"errors"
	"strings"

	"filippo.io/age"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
)

// PublicKey is an age recipient, such as age1ql3z7h… It is enough for making backups.
type PublicKey string

// UnmarshalText implements encoding.TextUnmarshaler. Its error does not repeat the text, which may be a secret.
func (k *PublicKey) UnmarshalText(text []byte) error {
	if recoveryKey().Match(text) {
		return errors.New("this is a recovery key, which is secret: use its public key, which age-keygen -y prints")
	}
	//lint:ignore SA1019 the recovery keys that users keep are X25519 keys
	r, err := age.ParseX25519Recipient(strings.ToLower(strings.TrimSpace(string(text))))
	if err != nil {
		return errors.New("not an age public key: expected age1 and 58 more letters and digits")
	}
	*k = PublicKey(r.String())
	return nil
}

// RecoveryKey is an age identity. It decrypts the backups that were made for its public key.
type RecoveryKey struct{ identity *age.X25519Identity }

// NewRecoveryKey returns a random key.
func NewRecoveryKey() (RecoveryKey, error) {
	//lint:ignore SA1019 the program age of Debian 12 must open a backup, and reads only this kind of age key
	identity, err := age.GenerateX25519Identity()
	return RecoveryKey{identity}, err
}

// Secret returns the key in the form that age and FindRecoveryKeys read.
func (k RecoveryKey) Secret() string { return k.identity.String() }

// Public returns the public key.
func (k RecoveryKey) Public() PublicKey { return PublicKey(k.identity.Recipient().String()) }

// recoveryKey tolerates what happens to a key that is copied by hand: lower case, spaces and line breaks.
var recoveryKey = lazy.Regexp(`(?i)AGE-SECRET-KEY-(\s*[A-Z0-9]){0,59}`)

// HasRecoveryKey reports whether a text contains a recovery key, or the start of one.
func HasRecoveryKey(text string) bool { return recoveryKey().MatchString(text) }

// FindRecoveryKeys returns the keys in a text, such as a file of age-keygen or a note. It returns an error if there is none.
func FindRecoveryKeys(text string) (keys []RecoveryKey, err error) {
	for _, found := range recoveryKey().FindAllString(text, -1) {
		if identity, err := age.ParseX25519Identity(strings.ToUpper(strings.Join(strings.Fields(found), ""))); err == nil {
			keys = append(keys, RecoveryKey{identity})
		}
	}
	switch {
	case len(keys) > 0:
		return keys, nil
	case HasRecoveryKey(text):
		return nil, errors.New("the recovery key contains a typo: expected AGE-SECRET-KEY-1 and 58 more letters and digits, without B, I, O and 1")
	case strings.Contains(text, "age1"):
		return nil, errors.New("this is a public key, which cannot decrypt a backup: use the recovery key, which begins with AGE-SECRET-KEY-1")
	}
	return nil, errors.New("there is no recovery key: expected a line that begins with AGE-SECRET-KEY-1")
}
