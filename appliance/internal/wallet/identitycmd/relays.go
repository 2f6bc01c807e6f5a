package identitycmd

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// identityRelays sets or prints the relays of an identity.
type identityRelays struct {
	URLs []string `arg:"" optional:"" name:"url" relay:"" help:"URLs of all relays that have mail for the identity. Without any, the command prints the list."`
	None bool     `help:"Remove the list."`
	File string   `placeholder:"FILE" help:"Identity file; the default is ${folder}identity.json."`
}

func (r identityRelays) Validate() error {
	if r.None && len(r.URLs) > 0 {
		return errors.New("want either URLs or --none")
	}
	return wallet.CheckEnteredRelays(r.URLs)
}

// Run prints the list that is in the file at the end.
func (r identityRelays) Run() error {
	file, err := wallet.IdentityFile(r.File)
	if err := cmp.Or(err, wallet.CheckSudo(r.File)); err != nil {
		return err
	}
	if r.None || len(r.URLs) > 0 {
		if err := r.replace(file); err != nil {
			return err
		}
	}
	owner, err := identity.Open(file)
	if err != nil {
		return err
	}
	relays := wallet.RelaysOf(owner)
	for _, named := range wallet.AddressRelays(owner) {
		if !wallet.IsListed(relays, named) {
			cli.Warn("senders write to %s, which is in the DID and not in this list: mail that stays there is not fetched", named)
		}
	}
	return wallet.PrintLines(relays)
}

// replace sets the list of relays in an identity file. It warns of the relays that a new list drops, because the
// person may have meant to add to the list. Run warns of those that are in the DID.
func (r identityRelays) replace(file string) error {
	before, unreadable := identity.Open(file)
	if err := identity.SetRelays(file, r.URLs); err != nil || unreadable != nil || len(r.URLs) == 0 {
		return err
	}
	kept := slices.Concat(r.URLs, wallet.AddressRelays(before))
	dropped := slices.DeleteFunc(slices.Clone(before.Relays()), func(old string) bool {
		return slices.ContainsFunc(kept, func(url string) bool { return transport.SameRelay(url, old) })
	})
	if len(dropped) > 0 {
		all := slices.Concat(dropped, r.URLs)
		if r.File != "" {
			all = append(all, "--file", r.File)
		}
		for i, word := range all {
			all[i] = terminal.ShellWord(word)
		}
		cli.Warn("the new list replaces the old one, and drops %s; to keep a relay, name it too: holdmail identity relays %s",
			strings.Join(dropped, " and "), strings.Join(all, " "))
	}
	return nil
}
