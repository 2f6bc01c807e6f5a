package readcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/inbox"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/transport"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallet"
)

// One fetch ends after maxAnswers, so that a relay cannot fill the disk. An answer that was cut at a limit below
// usualAnswer counts as that part of one.
const (
	maxAnswers  = 16
	usualAnswer = 64 << 20 // bytes
)

// fetchState is what all fetches of one read share.
type fetchState struct {
	read      Read
	places    *places // may be nil
	directory *directory
	senders   *lookups  // of new mail
	unsorted  *unsorted // nil unless the mailbox is a wallet's, and read removes mail from it
}

// fetch saves the mail at one relay, and acknowledges what may be removed. A fetch that waits begins after the messages
// that the last one has left there.
func (c collector) fetch(ctx context.Context, relay *client.Client, store *inbox.Store, wait time.Duration) error {
	mailbox := string(c.owner.DID()) + " " + relay.URL()
	from := c.places.take(mailbox, wait > 0, time.Now())
	s := c.newSorter(c.held(store), from.after)
	err := c.fetchAnswers(ctx, *relay, s, wait)
	if err == nil {
		c.places.put(mailbox, place{s.after, from.since})
	}
	if s.forWallet > 0 {
		cli.Tell("new messages that stay at the relay for your wallet: %d", s.forWallet)
	}
	if _, onDisk := errors.AsType[*fs.PathError](err); onDisk {
		return fmt.Errorf("mail stays at the relay, because it cannot be saved: %w", err)
	}
	if transport.IsUntrusted(err) {
		return fmt.Errorf("the relay is not trusted: %w", err)
	}
	if client.Temporary(err) && c.IsOwnOnion(relay.URL()) {
		err = fmt.Errorf("the relay of this machine does not answer, either locally or at its onion address (%w)", err)
	}
	return wallet.ExplainFetch(err, "read")
}

// fetchAnswers calls the relay until an answer is complete.
func (c collector) fetchAnswers(ctx context.Context, relay client.Client, s *sorter, wait time.Duration) error {
	relay.Archive = c.read.Archive
	relay.Peek = isOfWallet(c.owner) // the owner is warned if the wallet does not fetch its mail
	for room := int64(maxAnswers * usualAnswer); ; wait = 0 {
		relay.After = s.after
		removed := s.removed
		p := pickup.Pickup{Relay: &relay, Owner: c.owner, Store: s, Wait: wait}
		err := pickup.RunAll(ctx, []pickup.Pickup{p}, wallet.RelayTimeout)[0]
		switch {
		case errors.Is(err, client.ErrTooMany):
			room -= usualAnswer
		case errors.Is(err, client.ErrLongAnswer):
			room -= min(relay.MaxAnswer, usualAnswer)
		default:
			return err
		}
		stuck := s.removed == removed && s.after == relay.After
		if stuck || room <= 0 {
			return unfinishedFetch(err, stuck || s.after != "")
		}
	}
}

// unfinishedFetch explains the limit that has ended a fetch. lasting means that the next fetch would end there too. The
// result is not ErrTooMany, which follow does not report.
func unfinishedFetch(limit error, lasting bool) error {
	switch {
	case !lasting:
		return cli.Temporary(fmt.Errorf("%v: read again for the rest", limit))
	case errors.Is(limit, client.ErrLongAnswer):
		return fmt.Errorf("%v: raise --max-answer", limit)
	}
	return fmt.Errorf("%v: remove some with your wallet or with \"holdmail remove\"", limit)
}
