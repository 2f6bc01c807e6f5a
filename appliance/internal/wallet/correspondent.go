package wallet

import (
	"context"
	"errors"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/heappace"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// CollectFrugally sets the garbage collector for send and read, where each layer of encoding leaves a copy of a message.
func CollectFrugally(ctx context.Context) { heappace.Pace{Percent: 25, ExtraBytes: 6 << 20}.Keep(ctx) }

// MailFlags find an identity and its mail.
type MailFlags struct {
	Identity string `placeholder:"FILE" help:"Identity file; the default is ${folder}identity.json."`
	Mail     string `placeholder:"FOLDER" help:"Folder for the identity's mail; the default is the path of the identity file, with .mail instead of .json."`
}

// CorrespondentFlags are the flags of send and read.
type CorrespondentFlags struct {
	MailFlags
	ContactsFlag
	Socks      string `placeholder:"HOST:PORT" help:"SOCKS5 proxy for all calls that leave your network. Without it, onion addresses are called through Tor. If your own address is an onion address, all those calls use Tor."`
	Gatekeeper string `placeholder:"URL" relay:"" help:"Only for DIDs that begin with did:cid: the server (Archon node) that looks up their keys. The default is the node that your relay uses."`
	Private    bool   `help:"Allow calls to an address in your own network or on this machine, if somebody's DID names one."`

	// Notify gets the warnings, the news and the progress. A front must set it before it calls sending or receiving.
	Notify notice.Func `kong:"-"`
}

// Validate returns an error for a flag with a wrong value.
func (f CorrespondentFlags) Validate() error {
	if f.Gatekeeper != "" && !cli.IsHTTP(f.Gatekeeper) {
		return errors.New("--gatekeeper: want an http or https URL, such as http://localhost:4224")
	}
	return CheckSocks(f.Socks)
}

// ParseDID is like contacts.ParseDID, and gives the warning to the front.
func (f CorrespondentFlags) ParseDID(text string) (did.ID, error) {
	id, warning, err := contacts.ParseDID(text)
	if err == nil && warning != "" {
		f.Notify.Warn("%s", warning)
	}
	return id, err
}

// CheckSocks returns an error unless socks is a valid value of --socks.
func CheckSocks(socks string) error {
	if socks != "" && spelling.CheckHostPort(socks) != nil {
		return errors.New("--socks: want an address and a port, such as 127.0.0.1:9050")
	}
	return nil
}

// Inbox returns the folder with the mail of the identity. The path is also valid with the error for a later version.
func (f CorrespondentFlags) Inbox() (inbox.Inbox, error) {
	folder := inbox.Inbox(f.Mail)
	if f.Mail == "" {
		file, err := IdentityFile(f.Identity)
		if err != nil {
			return "", err
		}
		folder = inbox.Inbox(MailOf(file))
	}
	return folder, folder.CheckVersion()
}

// MailOf returns the default folder for the mail of an identity file.
func MailOf(file string) string { return strings.TrimSuffix(file, ".json") + ".mail" }

// SecretsOf returns the encryption key of an identity, and its former key if it has one.
func SecretsOf(owner *identity.Identity) []didcrypt.Secret {
	secrets := []didcrypt.Secret{{KeyID: owner.KeyID(), Key: owner.AgreementKey()}}
	former := owner.FormerAgreementKey()
	if former != nil {
		secrets = append(secrets, didcrypt.Secret{KeyID: owner.KeyID(), Key: former})
	}
	return secrets
}

// PublishedSecret returns the key of an identity that its recipients will find in its document.
func PublishedSecret(owner *identity.Identity, lookup didcrypt.Lookup, notify notice.Func) (didcrypt.Secret, error) {
	secrets := SecretsOf(owner)
	if len(secrets) == 1 {
		return secrets[0], nil
	}
	party, err := lookup(owner.DID())
	if err != nil {
		notify.Warn("the message will not open if an older Archon wallet has published your key, and your DID cannot be looked up: %v", err)
		return secrets[0], nil
	}
	published, _ := party.AgreementKey(owner.KeyID())
	for _, secret := range secrets {
		if published.Key != nil && published.Key.Equal(secret.Key.PublicKey()) {
			return secret, nil
		}
	}
	return didcrypt.Secret{}, errors.New("your DID document does not contain your encryption key, so nobody could open the message: " +
		"publish that key with your wallet, or use --anonymous")
}

// ContactsFlag finds the file with the contacts.
type ContactsFlag struct {
	Contacts string `placeholder:"FILE" help:"File with the contacts; the default is ${folder}contacts."`
}

// ContactsFile returns the path of the file, which may not exist.
func (f ContactsFlag) ContactsFile() (string, error) { return cli.DefaultFile(f.Contacts, "contacts") }

// ReadContacts returns the contacts in the file.
func (f ContactsFlag) ReadContacts() (contacts.List, error) {
	file, err := f.ContactsFile()
	if err != nil {
		return nil, err
	}
	return contacts.Read(file)
}

// ReadBook is like ReadContacts, and adds the former DIDs.
func (f ContactsFlag) ReadBook() (contacts.Book, error) {
	file, err := f.ContactsFile()
	if err != nil {
		return contacts.Book{}, err
	}
	return contacts.ReadBook(file)
}
