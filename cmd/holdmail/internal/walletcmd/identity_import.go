package walletcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/durable"
)

// maxKey is the size limit of a private key, in bytes of text.
const maxKey = 64 << 10

// identityImport saves the key of an existing DID.
type identityImport struct {
	DID     string `arg:"" name:"did" did:"" help:"The DID. It may be followed by # and the name of the key that senders encrypt for."`
	Key     string `placeholder:"FILE" help:"File with the private key that signs for the DID: a JWK, an Ed25519 key in PEM, 64 hex digits, or the recovery phrase of an Archon wallet. The default is standard input."`
	Account uint32 `placeholder:"NUMBER" help:"With a recovery phrase: the account of the identity, as the wallet shows it; the default is 0."`
	Index   uint32 `placeholder:"NUMBER" help:"With a recovery phrase: the index of the identity, as the wallet shows it; the default is 0."`
	File    string `placeholder:"FILE" help:"New identity file; the default is ~/.config/holdmail/identity.json."`
}

// Run prints the DID once the identity is saved.
func (i identityImport) Run() error {
	key, err := readKey(i.Key)
	if err != nil {
		return err
	}
	imported, err := identity.Import(i.DID, key, identity.Position{Account: i.Account, Index: i.Index})
	if _, inText := errors.AsType[identity.TextError](err); inText {
		return fmt.Errorf("%s: %w", cmp.Or(i.Key, "standard input"), err)
	}
	if err != nil {
		return err
	}
	return saveIdentity(imported, i.File)
}

// readKey returns the text in the file at path, or from standard input if path is "". It
// does not read from a terminal, which would show the key.
func readKey(path string) ([]byte, error) {
	f := os.Stdin
	if path != "" {
		var err error
		if f, err = os.Open(path); err != nil {
			return nil, err
		}
		defer f.Close()
	}
	stat, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if stat.Mode()&os.ModeCharDevice != 0 {
		return nil, errors.New("there is no key: set --key, or send it to standard input")
	}
	key, err := durable.ReadText(f, maxKey)
	if err != nil {
		return nil, fmt.Errorf("reading the key from %s: %w", cmp.Or(path, "standard input"), err)
	}
	return []byte(key), nil
}
