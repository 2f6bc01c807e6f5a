package wholebackup

import (
	"errors"
	"io"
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
	key := PublicKey(strings.ToLower(strings.TrimSpace(string(text))))
	if _, err := key.recipient(); err != nil {
		return errors.New("not an age public key: expected the whole line that age-keygen -y prints, which begins with age1")
	}
	*k = key
	return nil
}

func (k PublicKey) recipient() (age.Recipient, error) {
	if strings.HasPrefix(string(k), "age1pq1") {
		return age.ParseHybridRecipient(string(k))
	}
	//lint:ignore SA1019 the recovery keys that users keep are X25519 keys
	return age.ParseX25519Recipient(string(k))
}

// Short returns the key for a message. Of a post-quantum key, which has 1,959 characters, it returns the start.
func (k PublicKey) Short() string {
	const classic = 62
	if len(k) > classic {
		return string(k[:classic]) + "…"
	}
	return string(k)
}

// CheckKeys returns an error if one backup cannot be encrypted for all keys: age does not mix post-quantum keys and others.
func CheckKeys(keys []PublicKey) error {
	if len(keys) < 2 {
		return nil
	}
	_, err := encrypt(io.Discard, keys)
	return err
}

// RecoveryKey is an age identity. It decrypts the backups that were made for its public key.
type RecoveryKey struct {
	identity age.Identity
	secret   string
	public   PublicKey
}

// parseRecoveryKey reads a key as age-keygen prints it.
func parseRecoveryKey(secret string) (RecoveryKey, error) {
	if hybrid, err := age.ParseHybridIdentity(secret); err == nil {
		return RecoveryKey{hybrid, secret, PublicKey(hybrid.Recipient().String())}, nil
	}
	classic, err := age.ParseX25519Identity(secret)
	if err != nil {
		return RecoveryKey{}, err
	}
	return RecoveryKey{classic, secret, PublicKey(classic.Recipient().String())}, nil
}

// NewRecoveryKey returns a random key.
func NewRecoveryKey() (RecoveryKey, error) {
	//lint:ignore SA1019 the program age of Debian 12 must open a backup, and reads only this kind of age key
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return RecoveryKey{}, err
	}
	return parseRecoveryKey(identity.String())
}

// Secret returns the key in the form that age and FindRecoveryKeys read.
func (k RecoveryKey) Secret() string { return k.secret }

// Public returns the public key.
func (k RecoveryKey) Public() PublicKey { return k.public }

// recoveryKey tolerates what happens to a key that is copied by hand: lower case, spaces and line breaks.
var recoveryKey = lazy.Regexp(`(?i)AGE-SECRET-KEY-(\s*PQ-)?(\s*[A-Z0-9]){0,59}`)

// HasRecoveryKey reports whether a text contains a recovery key, or the start of one.
func HasRecoveryKey(text string) bool { return recoveryKey().MatchString(text) }

// FindRecoveryKeys returns the keys in a text, such as a file of age-keygen or a note. It returns an error if there is none.
func FindRecoveryKeys(text string) (keys []RecoveryKey, err error) {
	for _, found := range recoveryKey().FindAllString(text, -1) {
		if key, err := parseRecoveryKey(strings.ToUpper(strings.Join(strings.Fields(found), ""))); err == nil {
			keys = append(keys, key)
		}
	}
	switch {
	case len(keys) > 0:
		return keys, nil
	case HasRecoveryKey(text):
		return nil, errors.New("the recovery key contains a typo: expected AGE-SECRET-KEY-1 or AGE-SECRET-KEY-PQ-1, and 58 more letters and digits, without B, I, O and 1")
	case strings.Contains(text, "age1"):
		return nil, errors.New("this is a public key, which cannot decrypt a backup: use the recovery key, which begins with AGE-SECRET-KEY-")
	}
	return nil, errors.New("there is no recovery key: expected a line that begins with AGE-SECRET-KEY-")
}
