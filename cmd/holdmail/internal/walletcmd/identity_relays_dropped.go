package walletcmd

import (
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/terminal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/carrier"
)

// replace sets the list of relays in an identity file. It warns of the relays that a new list drops, because the
// person may have meant to add to the list. Run warns of those that are in the DID.
func (r identityRelays) replace(file string) error {
	before, unreadable := identity.Open(file)
	if err := identity.SetRelays(file, r.URLs); err != nil || unreadable != nil || len(r.URLs) == 0 {
		return err
	}
	kept := slices.Concat(r.URLs, addressRelays(before))
	dropped := slices.DeleteFunc(slices.Clone(before.Relays()), func(old string) bool {
		return slices.ContainsFunc(kept, func(url string) bool { return carrier.SameRelay(url, old) })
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
