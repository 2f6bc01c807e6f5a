// Package identitycmd has the sub-commands of holdmail identity, which create, recover and show an identity.
//
// It fetches no mail, and never overwrites a key.
package identitycmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// Identities are the sub-commands of holdmail identity.
type Identities struct {
	New      identityNew      `cmd:"" help:"Create an identity, save its key in a new file, and print its DID."`
	Import   identityImport   `cmd:"" help:"Recover or import an existing identity, from its recovery phrase, its key, or a copy of its file."`
	Show     identityShow     `cmd:"" help:"Print the DID of an identity, or its recovery phrase."`
	Announce identityAnnounce `cmd:"" help:"Tell your contacts your new address. Your old identity signs the announcement."`
	Relays   identityRelays   `cmd:"" help:"Set or print the list of relays from which \"holdmail read\" and \"holdmail fetch\" get your mail."`
}

type identityNew struct {
	Relay    *string `placeholder:"URL" help:"URL or onion name by which your friends reach your relay. It becomes a part of your DID, and cannot be changed later."`
	Fallback *string `placeholder:"URL" help:"URL or onion name of a second relay, such as a friend's, which takes your mail while the first is down. It also becomes a part of your DID."`
	Socks    string  `placeholder:"HOST:PORT" help:"SOCKS5 proxy for checking the relay. Without it, an onion address is called through Tor."`
	QR       bool    `name:"qr" help:"Also print the DID as a QR code."`
	File     string  `placeholder:"FILE" help:"New identity file; the default is ${folder}identity.json."`
	Replace  bool    `help:"Replace your present identity, which is kept with its mail under a name such as identity-old-1.json. This needs --relay."`
}

// Help is shown below the summary of the command.
func (identityNew) Help() string {
	return `A DID is the address that you give to your friends. It contains your public keys and the URL of your relay,
which is the server that keeps your mail until you read it. For example:

    holdmail identity new --relay https://mail.example.org

Without --relay, the identity is only for scripts that use "holdmail fetch". It cannot decrypt messages.`
}

func (n identityNew) Validate() error {
	if n.Relay == nil && (n.Replace || n.Socks != "") {
		return errors.New("--replace and --socks need --relay")
	}
	if n.Relay == nil && n.Fallback != nil {
		return errors.New("--fallback needs --relay")
	}
	return wallet.CheckSocks(n.Socks)
}

// Run prints the DID once the identity is saved.
func (n identityNew) Run(ctx context.Context) error {
	defer cli.WatchRootsFile(n.File, "identity.json")()
	if n.Relay != nil {
		return n.makeAddress(ctx)
	}
	created, err := identity.New()
	if err != nil {
		return err
	}
	if err := saveIdentity(created, n.File); err != nil {
		return err
	}
	return n.finish(created)
}

// finish prints what follows the DID of a new identity.
func (n identityNew) finish(created *identity.Identity) error {
	adviseCopy(created, n.File)
	if !n.QR {
		return nil
	}
	return cli.PrintQR(string(created.DID()))
}

// saveIdentity saves an identity in a new file at path, or in the default file if path is
// "". Then it prints the DID.
func saveIdentity(i *identity.Identity, path string) error {
	file, err := wallet.IdentityFile(path)
	if err != nil {
		return err
	}
	if err := owned.MakeFolder(filepath.Dir(file)); err != nil {
		return err
	}
	if err := wallet.FinishSetAside(file); err != nil {
		return err
	}
	if err := owned.Create(file, "", i.Save); err != nil {
		return err
	}
	_, err = fmt.Println(i.DID())
	return err
}

// identityShow prints the DID, the key id, an invitation link or the recovery phrase of an identity.
type identityShow struct {
	File   string `placeholder:"FILE" help:"Identity file; the default is ${folder}identity.json."`
	Kid    bool   `help:"Print the key id that senders write into an envelope, instead of the DID."`
	Link   bool   `help:"Print an invitation link instead of the DID. Wallet apps accept it, and in a browser it opens a form for writing to you. For the form, the DID must contain your key and the relay's URL, and the relay must not have HOLDMAIL_FORM=off. Except at localhost, the relay also needs HTTPS or an onion address, and your DID on its list of owners; * does not count."`
	QR     bool   `name:"qr" help:"Also print the result as a QR code."`
	Phrase bool   `help:"Print the twelve words from which the identity can be recovered, instead of the DID. Keep them secret."`
}

func (s identityShow) Validate() error {
	if s.Phrase && (s.Kid || s.QR) {
		return errors.New("--phrase cannot be combined with --kid or --qr")
	}
	if s.Link && (s.Kid || s.Phrase) {
		return errors.New("--link cannot be combined with --kid or --phrase")
	}
	return nil
}

// Run prints one line, and perhaps its QR code.
func (s identityShow) Run() error {
	owner, err := wallet.OpenIdentity(s.File, notice.Print)
	if err != nil {
		return err
	}
	if s.Phrase {
		return printPhrase(owner, s.File)
	}
	line := string(owner.DID())
	if s.Kid {
		line = owner.KeyID()
	}
	if s.Link {
		line = wallet.InvitationOf(owner.DID())
		defer explainLink(owner.DID())
	}
	if line == "" {
		return errors.New("the identity file has no key id: look it up in the DID document, and import the identity with that id")
	}
	if _, err := fmt.Println(line); err != nil || !s.QR {
		return err
	}
	return cli.PrintQR(line)
}

// explainLink says what the DID itself tells about the form of its link. It asks no relay.
func explainLink(id did.ID) {
	endpoints := wallet.EndpointsIn(id)
	if len(endpoints) == 0 {
		cli.Tell(`this DID names no relay, so a browser cannot open the link: tell your friend to paste it into a wallet, or into "holdmail contact add NAME 'LINK'"`)
		return
	}
	if !cli.IsTerminal(os.Stdout) {
		return
	}
	withForm, err := id.FormEndpoints()
	if err == nil && !slices.Contains(withForm, endpoints[0]) {
		err = errors.New("a browser cannot encrypt for your first relay")
	}
	if err != nil {
		cli.Tell("this link is only for wallets, and has no form, because %v: see docs/form.md#invitation-links", err)
	}
	for _, endpoint := range withForm {
		if endpoint != endpoints[0] {
			cli.Tell("a browser does not turn to your fallback by itself; if you are on the list of owners there, its form is at %s", id.Invitation(endpoint))
		}
	}
}
