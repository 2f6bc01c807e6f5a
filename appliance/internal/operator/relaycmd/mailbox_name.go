package relaycmd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
)

// naming is what mailbox allow --name is about to do.
type naming struct {
	owner    did.ID
	name     string
	everyone bool     // * is among the arguments
	links    []string // none with --file, which may belong to another relay
}

// planName returns an error unless the name would lead to a form. It returns nil without --name.
func (a mailboxAllow) planName(ids []string) (n *naming, err error) {
	if a.Name == nil {
		return nil, nil
	}
	dids := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == owners.Everyone })
	if len(dids) != 1 {
		return nil, errors.New("want exactly one DID, because a name has one owner")
	}
	n = &naming{everyone: len(ids) > 1}
	if n.owner, err = cli.ParseDID(dids[0]); err != nil {
		return nil, err
	}
	if n.name, err = owners.ParseName(*a.Name); err != nil || a.File != "" {
		return n, err
	}
	loaded, err := a.Installation().Load()
	if err != nil {
		return nil, err
	}
	if n.links, err = server.ShortLinks(loaded.Config, n.owner, n.name); err != nil {
		return nil, fmt.Errorf("the link would have no form, because %w: see docs/form.md#invitation-links", err)
	}
	return n, nil
}

// write changes the list at path, and prints the links.
func (n naming) write(path, notify string) error {
	changes, err := owners.AllowNamed(path, n.owner, notify, n.name)
	if err != nil {
		return err
	}
	for _, change := range changes {
		cli.Tell("%s", change)
	}
	if n.everyone {
		err = owners.Allow(path, owners.Everyone, "")
	}
	if err != nil || len(n.links) == 0 {
		return err
	}
	if _, err := fmt.Println(strings.Join(n.links, "\n")); err != nil || cli.IsGuided() { // the set-up has its own code
		return err
	}
	if len(n.links) > 1 {
		cli.Tell("the first link works only if your proxy passes on /to/; the second works in any case")
	}
	if !cli.IsTerminal(os.Stdout) {
		return nil
	}
	return cli.PrintQR(n.links[len(n.links)-1])
}
