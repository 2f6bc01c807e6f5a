package receiving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// collector fetches the mail of an account from all its relays into its inbox. It alone calls an adviser and a gatherer.
type collector struct {
	account
	cursors   *cursors // may be nil
	directory *directory
	senders   *lookups // looks up the senders of new mail
	gatherer  *gatherer
	warnings  *warnings
	peek      *peek               // nil unless a page watches the relays
	unsorted  *unsorted           // nil unless the mailbox is a wallet's, and read removes mail from it
	silences  *transport.Silences // learns which fetches have timed out; may be nil
	// headStart is how long follow waits for the first answers of the relays before it shows mail.
	headStart time.Duration
}

// newCollector returns a collector. The caller must close its senders.
func newCollector(ctx context.Context, a account) collector {
	c := collector{account: a, cursors: &cursors{}, directory: newDirectory(a), gatherer: &gatherer{account: a}, warnings: &warnings{notify: a.Notify}}
	c.senders = newLookups(ctx, c.directory, maxSenders)
	if !c.keepsAll() && isOfWallet(a.owner) {
		c.unsorted = &unsorted{ids: map[string]bool{}}
	}
	return c
}

// connectEager is like connect for a client that saves round trips.
func (c collector) connectEager(ctx context.Context, address string) (*client.Client, error) {
	relay, err := c.connect(ctx, address)
	if err != nil {
		return nil, err
	}
	return relay.Eager(), nil
}

// orderWait is how long the mail of one relay waits for the other relays, so that all mail is shown by its arrival.
const orderWait = 2 * time.Second

// awaitFetches waits for the end of one of the running fetches, and then up to orderWait for the others. It returns how many
// still run.
func awaitFetches(done <-chan struct{}, running int) int {
	<-done
	late := time.After(orderWait)
	for running--; running > 0; running-- {
		select {
		case <-done:
		case <-late:
			return running
		}
	}
	return 0
}

// collect fetches from all relays at once, and calls show as they answer. A slow relay holds up other mail only for orderWait.
// Warnings come last, where the mail does not push them off the screen.
func (c collector) collect(ctx context.Context, show func() error) error {
	addresses, err := c.addresses()
	if err != nil {
		return err
	}
	errs := make([]error, len(addresses))
	done := make(chan struct{})
	found, relays := make([]findings, len(addresses)), make([]*client.Client, len(addresses))
	adviser := adviser{account: c.account, losses: &lossQueue{}, refused: c.gatherer.noteRefusal}
	adviser.losses.origin = func(address string) wallet.Origin { return adviser.originIn(ctx, found, address) }
	drained := time.Now()
	var running sync.WaitGroup
	for i, address := range addresses {
		running.Go(func() {
			finishNotices := adviser.startNotices(ctx, address)
			start := time.Now()
			relay, err := c.connectEager(ctx, address)
			if err == nil {
				err = c.fetch(ctx, adviser.withLosses(relay, address), c.inbox.Store(), 0)
			}
			c.silences.Note(address, err, time.Since(start))
			sortAgain := err == nil && !c.unsorted.isEmpty()
			done <- struct{}{} // the mail is shown while slower questions go on
			if sortAgain && c.senders.wait(ctx) {
				err = c.fetch(ctx, relay, c.inbox.Store(), 0)
			}
			relays[i], errs[i] = relay, err
			found[i] = finishNotices(err == nil)
		})
	}
	for left := len(addresses); left > 0; {
		left = awaitFetches(done, left)
		if err == nil && ctx.Err() == nil {
			err = c.withInbox(show)
		}
	}
	running.Wait()
	if err == nil && c.fetchLeftParts(ctx, relays, errs) && ctx.Err() == nil {
		err = c.withInbox(show)
	}
	if errors.Join(errs...) != nil {
		drained = time.Time{}
	}
	c.gatherer.gather(ctx, drained, 0)
	for i := range errs {
		errs[i] = c.inbox.Loose().Explain(errs[i]) // gather may have removed some
	}
	adviser.losses.warn()
	c.warnings.update(lastCollect, append(adviser.noticesOf(found...), adviser.savedForOld()...), !drained.IsZero())
	return cmp.Or(context.Cause(ctx), err, c.failureOf(addresses, errs))
}

// failureOf returns one error for the results of the fetches from all relays, or nil.
func (c collector) failureOf(addresses []string, errs []error) error {
	switch {
	case len(addresses) > 1:
		return wallet.JoinErrors(addresses, errs, "read", c.hasFixedRelays())
	case errs[0] != nil:
		return fmt.Errorf("fetching from %s: %w", relayName(addresses[0]), errs[0])
	}
	return nil
}

// fetchLeftParts fetches again from each relay that has worked, and at which parts are left. Their message may have come from
// another relay, or have opened only when it was shown. It sets the errors of these relays, and reports whether there was one.
func (c collector) fetchLeftParts(ctx context.Context, relays []*client.Client, errs []error) (hasFetched bool) {
	var running sync.WaitGroup
	defer running.Wait()
	for i, relay := range relays {
		if errs[i] == nil && !c.keepsAll() && len(c.inbox.Mailboxes().Left(c.mailboxAt(relay)).Parts) > 0 {
			hasFetched = true
			running.Go(func() { errs[i] = c.fetch(ctx, relay, c.inbox.Store(), 0) })
		}
	}
	return hasFetched
}

func (c collector) keepsAll() bool { return c.flags.Keep || c.flags.Archive || c.peek != nil }

// sourceAt returns a name for the mailbox or the archive from which c fetches at a relay.
func (c collector) sourceAt(relay *client.Client) string {
	if c.flags.Archive {
		return c.mailboxAt(relay) + " archive"
	}
	return c.mailboxAt(relay)
}

// collectOffline is the part of collect that needs no relay. The command fetch may have saved parts.
func (c collector) collectOffline(ctx context.Context) { c.gatherer.gather(ctx, time.Time{}, 0) }

// warnOfEmptyArchive warns if the successful fetches of --archive have found nothing.
func (c collector) warnOfEmptyArchive() {
	if c.flags.Archive {
		c.noteArchive(c.cursors.isEmpty())
	}
}

func (c collector) noteArchive(isEmpty bool) {
	var texts []string
	if isEmpty {
		texts = []string{`the archive is empty: it has copies only of mail that arrives after "holdmail policy archive"`}
	}
	c.warnings.update("archive", texts, true)
}

// One fetch ends after maxAnswers, so that a relay cannot fill the disk. An answer that was cut at a limit below
// usualAnswerBytes counts as that part of one.
const (
	maxAnswers       = 16
	usualAnswerBytes = 64 << 20
)

// fetch saves the mail at one relay, and acknowledges what may be removed. A fetch that waits begins after the messages
// that the last one has left there.
func (c collector) fetch(ctx context.Context, relay *client.Client, store *inbox.Store, wait time.Duration) error {
	mailbox := c.sourceAt(relay)
	from := c.cursors.take(mailbox, wait > 0 || c.peek != nil, time.Now())
	s := c.newSorter(c.guarded(store), relay)
	next, err := s.visit.run(ctx, mailbox, from, wait)
	if err == nil || errors.Is(err, errNoRoom) {
		c.cursors.put(mailbox, next)
	} else if ctx.Err() != nil { // the relay has not failed, so a page that is visible again downloads nothing twice
		c.cursors.put(mailbox, from)
	}
	if s.forWallet > 0 {
		c.Notify.Tell("new messages that stay at the relay for your wallet: %d", s.forWallet)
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
	relay.Archive = c.flags.Archive
	// The owner is warned if a wallet does not fetch its mail. The visit marks parts as read, without a second download.
	// Mail that was declined must count as a loss if it expires.
	relay.Peek = isOfWallet(c.owner) || !(c.flags.Keep || c.flags.Archive) || slices.ContainsFunc(s.visit.left.Parts, isDeclined)
	s.caller = &relay
	// A page announces raw parts when it comes into sight. While it waits, an older reader that takes the mail has the last word.
	relay.Bystander = c.peek != nil && wait > 0
	for room := int64(maxAnswers * usualAnswerBytes); ; wait = 0 {
		relay.After = s.after
		removed := s.removed
		p := pickup.Pickup{Relay: &relay, Owner: c.owner, Store: s, Wait: wait}
		err := wallet.RunPickups(ctx, p)[0]
		switch {
		case errors.Is(err, client.ErrTooMany):
			room -= usualAnswerBytes
		case errors.Is(err, client.ErrLongAnswer):
			room -= min(relay.MaxAnswer, usualAnswerBytes)
		default:
			return err
		}
		stuck := s.removed == removed && s.after == relay.After
		if stuck || room <= 0 {
			return unfinishedFetch(err, stuck || s.hasKept)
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
