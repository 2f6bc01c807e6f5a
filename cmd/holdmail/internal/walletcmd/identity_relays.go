package walletcmd

import (
	"errors"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// identityRelays sets or prints the relays of an identity.
type identityRelays struct {
	URLs []string `arg:"" optional:"" name:"url" help:"URLs of all relays that have mail for the identity. Without any, the command prints the list."`
	None bool     `help:"Remove the list."`
	File string   `placeholder:"FILE" help:"Identity file; the default is ~/.config/holdmail/identity.json."`
}

func (r identityRelays) Validate() error {
	if r.None && len(r.URLs) > 0 {
		return errors.New("want either URLs or --none")
	}
	return enteredRelays(r.URLs)
}

// Run prints the list that is in the file at the end.
func (r identityRelays) Run() error {
	file, err := identityFile(r.File)
	if err != nil {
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
	relays := relaysOf(owner)
	for _, named := range addressRelays(owner) {
		if !isListed(relays, named) {
			cli.Warn("senders write to %s, which is in the DID and not in this list: mail that stays there is not fetched", named)
		}
	}
	return printLines(relays)
}
