package walletcmd

import (
	"errors"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/pack"
)

// frugalGC is the garbage collector's percentage in send and read, where each layer of encoding leaves a copy of a message.
const frugalGC = 25

// correspondentFlags are the flags of send and read.
type correspondentFlags struct {
	Identity string `placeholder:"FILE" help:"Identity file; the default is ~/.config/holdmail/identity.json."`
	Mail     string `placeholder:"FOLDER" help:"Folder that keeps the mail of the identity; the default is beside its file, with .mail in place of .json."`
	contactsFlag
	Socks      string `placeholder:"HOST:PORT" help:"SOCKS5 proxy for all calls that leave your network. Without it, only onion addresses use one: Tor's."`
	Gatekeeper string `placeholder:"URL" help:"Archon node that looks up a did:cid; the default is that of your relay."`
	Private    bool   `help:"Allow addresses from a DID that are in your own network or on this machine."`
}

// CheckFlags checks the flags.
func (f correspondentFlags) CheckFlags() error {
	if f.Gatekeeper != "" && !cli.IsHTTP(f.Gatekeeper) {
		return errors.New("--gatekeeper: want an http or https URL, such as http://localhost:4224")
	}
	return checkSocks(f.Socks)
}

func checkSocks(socks string) error {
	if socks != "" && config.CheckHostPort(socks) != nil {
		return errors.New("--socks: want an address and a port, such as 127.0.0.1:9050")
	}
	return nil
}

// inbox returns the folder with the mail of the identity.
func (f correspondentFlags) inbox() (inbox.Inbox, error) {
	if f.Mail != "" {
		return inbox.Inbox(f.Mail), nil
	}
	file, err := identityFile(f.Identity)
	return inbox.Inbox(mailOf(file)), err
}

// mailOf returns the default folder for the mail of an identity file.
func mailOf(file string) string { return strings.TrimSuffix(file, ".json") + ".mail" }

func secretOf(owner *identity.Identity) pack.Secret {
	return pack.Secret{KeyID: owner.KeyID(), Key: owner.AgreementKey()}
}
