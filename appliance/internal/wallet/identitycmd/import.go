package identitycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"unicode"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/storage/durable"
)

// maxKey is the size limit of a private key, in bytes of text.
const maxKey = 64 << 10

// identityImport saves an existing identity.
type identityImport struct {
	DID      string  `arg:"" optional:"" name:"did" did:"" help:"The DID, a copy of an identity file, or a file with the recovery phrase and the line that was printed with it. A DID may be followed by # and the name of the key that senders encrypt for."`
	Key      string  `placeholder:"FILE" help:"File with a recovery phrase, a copy of an identity file, or the private key that signs for the DID: a JWK, an Ed25519 key in PEM, or 64 hex digits. The default is standard input."`
	Relay    *string `placeholder:"URL" help:"URL or onion name with which the identity was created. With the recovery phrase, it takes the place of the DID."`
	Fallback *string `placeholder:"URL" help:"With --relay: the second relay, if the identity was created with one."`
	Account  uint32  `placeholder:"NUMBER" help:"With the phrase of an Archon wallet: the account of the identity, as the wallet shows it; the default is 0."`
	Index    uint32  `placeholder:"NUMBER" help:"With the phrase of an Archon wallet: the index of the identity, as the wallet shows it; the default is 0."`
	File     string  `placeholder:"FILE" help:"Identity file; the default is ${folder}identity.json. If the file has another identity, that one is kept with its mail under a new name. Importing it again brings its mail back."`
}

// Run prints the DID once the identity is saved.
func (i identityImport) Run(ctx context.Context) error {
	defer cli.WatchRootsFile(i.File, "identity.json")()
	if err := i.placeArgument(); err != nil {
		return err
	}
	secret, err := i.readSecret(ctx)
	if err != nil {
		return err
	}
	imported, err := i.identityOf(ctx, secret)
	if _, inText := errors.AsType[identity.TextError](err); inText {
		return fmt.Errorf("%s: %w", cmp.Or(i.Key, "standard input"), err)
	}
	if err != nil {
		return err
	}
	if err := i.save(ctx, imported); err != nil {
		return err
	}
	adviseOnTwoComputers(imported)
	return nil
}

// adviseOnTwoComputers says what happens if an identity is also in use elsewhere.
func adviseOnTwoComputers(imported *identity.Identity) {
	verb := "read"
	if imported.AgreementKey() == nil {
		verb = "fetch"
	}
	fmt.Fprintf(os.Stderr, "If another computer has this identity too, the first to %s takes the mail. To get it on both, "+
		"run \"holdmail policy archive\" once, and use \"holdmail %[1]s --archive\" on the second.\n", verb)
}

// placeArgument moves an argument that is not a DID to the flag that it stands for, and checks that the flags go together.
// Its errors omit the argument, which may be a secret.
func (i *identityImport) placeArgument() error {
	switch {
	case i.DID == "" || strings.HasPrefix(i.DID, "did:"):
	case cli.IsHTTP(i.DID) && i.Relay == nil:
		i.Relay, i.DID = new(i.DID), ""
	case !paths.Exists(cli.TypedPath(i.DID)):
		return fmt.Errorf("the argument is %w, and no file has that name: want a DID, a copy of an identity file, or --relay URL", did.ErrNotDID)
	case i.Key != "":
		return errors.New("want either a file as the argument or --key")
	default:
		i.Key, i.DID = cli.TypedPath(i.DID), ""
	}
	if i.Relay != nil && (i.DID != "" || i.Account != 0 || i.Index != 0) {
		return errors.New("--relay needs only the phrase: leave out the DID, --account and --index, or leave out --relay")
	}
	if i.Relay == nil && i.Fallback != nil {
		return errors.New("--fallback needs --relay")
	}
	return nil
}

func (i identityImport) identityOf(ctx context.Context, secret []byte) (*identity.Identity, error) {
	phrase, relay, fallback := cutImportLine(string(secret))
	if i.Relay != nil {
		return recoverAddress(ctx, *i.Relay, cmp.Or(i.Fallback, fallback), []byte(phrase))
	}
	if i.DID == "" && relay != "" {
		return recoverAddress(ctx, relay, fallback, []byte(phrase))
	}
	imported, err := identity.Import(i.DID, secret, identity.Position{Account: i.Account, Index: i.Index})
	if i.DID == "" && errors.Is(err, did.ErrNotDID) && !errors.As(err, new(identity.TextError)) {
		return nil, fmt.Errorf("%s is not an identity file: with a key, give the DID; with a recovery phrase, the DID or --relay URL", cmp.Or(i.Key, "standard input"))
	}
	return imported, err
}

// readSecret returns the key or the phrase. It asks a person at a terminal for the phrase of an address.
func (i identityImport) readSecret(ctx context.Context) ([]byte, error) {
	if i.Relay == nil || i.Key != "" || !cli.IsTerminal(os.Stdin) {
		return readKey(i.Key)
	}
	const words = 12
	phrase, err := cli.AskSecret(ctx, "Recovery phrase of twelve words (it is not shown; an empty line ends it): ", func(text string) bool {
		text, _, _ = cutImportLine(text)
		return len(strings.FieldsFunc(text, func(c rune) bool { return !unicode.IsLetter(c) })) >= words
	})
	return []byte(phrase), err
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
