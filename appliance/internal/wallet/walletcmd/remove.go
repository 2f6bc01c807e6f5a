package walletcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
)

// Remove removes messages of an identity.
type Remove struct {
	wallet.OwnerFlags
	IDs []string `arg:"" optional:"" name:"id" help:"Ids of the messages, as \"holdmail mailbox show\" prints them. You may leave out the URL before them."`
	All bool     `help:"Remove all messages."`
}

// ids returns the ids among the arguments. The first argument may be one too, because the URL
// can be left out.
func (r Remove) ids() []string {
	if r.URL != "" && !strings.Contains(r.URL, "://") {
		return append([]string{r.URL}, r.IDs...)
	}
	return r.IDs
}

func (r Remove) Validate() error {
	ways := 0
	for _, chosen := range []bool{len(r.ids()) > 0, r.All, r.OlderThan > 0} {
		if chosen {
			ways++
		}
	}
	if ways != 1 {
		return errors.New("want either the ids of messages, --older-than or --all")
	}
	return r.OwnerFlags.Validate()
}

// Run prints how many messages it has removed.
func (r Remove) Run(ctx context.Context) error {
	ids := r.ids()
	if len(ids) > len(r.IDs) {
		r.URL = ""
	}
	if slices.ContainsFunc(ids, func(id string) bool { _, isNumber := wallet.ParseNumber(id); return isNumber }) {
		cli.Warn(`remove takes the ids of messages at the relay; for a message that read has printed, run "holdmail delete NUMBER"`)
	}
	p, err := r.Open(ctx)
	if err != nil {
		return err
	}
	p.Relay.Discard, p.Relay.DiscardBefore = true, p.Before
	if r.All { // a time that is in the future by any relay's clock
		p.Relay.DiscardBefore = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	var incomplete error
	if len(ids) == 0 {
		onlyList(&p)
		p.Store = (*idList)(&ids)
		incomplete = wallet.ExplainFetch(cli.Interrupted(ctx, p.Run(ctx)), "remove")
	}
	if incomplete != nil && len(ids) == 0 {
		return incomplete
	}
	removed, err := p.Relay.Remove(ctx, p.Owner, ids)
	if err != nil {
		return cli.CallError(cli.Interrupted(ctx, err))
	}
	_, err = fmt.Printf("%d removed\n", removed)
	return cmp.Or(incomplete, err)
}

// idList is a pickup.Store that keeps the ids of messages and nothing else.
type idList []string

// Save implements pickup.Store.
func (l *idList) Save(m client.Message) error {
	*l = append(*l, m.ID)
	return nil
}

// Sync implements pickup.Store.
func (*idList) Sync() error { return nil }
