package sending

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/torsocks"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/status"
)

// letterSender encrypts and delivers letters with one set of options. Both first attempts and retries use it.
type letterSender struct {
	transport.Sender
	options outbox.Options
	lookup  didcrypt.Lookup
}

// newLetterSender returns a letterSender that tries once. self may be nil for an anonymous letter. An anonymous message goes through
// the sender's relay only on request, because that relay learns who has sent it.
func newLetterSender(ctx context.Context, options outbox.Options, self *identity.Identity, notify notice.Func) letterSender {
	options = withTorsocks(options)
	sender := transport.Sender{Network: networkOf(options), Identity: self, Own: options.Own, Via: options.Via, Private: options.Private, Tag: options.Tag, Persona: options.Persona}
	sender.Notify = notify
	if options.Anonymous {
		sender.Network = sender.Apart()
	} else if len(options.Own) > 0 && options.Via == "" && options.Socks == "" && options.Tag == "" {
		sender.Fallback = fallbackOf(options)
	}
	directory := transport.Directory{Network: sender.Network, Gatekeeper: options.Gatekeeper, Own: options.Own, Private: options.Private}
	return letterSender{Sender: sender, options: options, lookup: func(id did.ID) (did.Party, error) { return directory.Party(ctx, id) }}
}

// fallbackOf returns the sender's relay that delivers if this machine has no Tor. Without Tor, an onion-only sender can
// reach only a relay on the local network, so such a relay is preferred.
func fallbackOf(options outbox.Options) string {
	near := slices.IndexFunc(options.Own, func(address string) bool { return status.KindOf(address).IsNear() })
	if options.OnlyOnion && near >= 0 {
		return options.Own[near]
	}
	return options.Own[0]
}

// hasSameOptions reports whether two letters have the same sender and options, so that an attempt of either shows how the
// other would fare.
func hasSameOptions(a, b outbox.Letter) bool {
	return a.Identity == b.Identity && reflect.DeepEqual(a.Options, b.Options)
}

func hasHTTPSProxy() bool { return os.Getenv("HTTPS_PROXY") != "" || os.Getenv("https_proxy") != "" }

// partyOf returns the keys of a recipient, and the routes that the letter can take. Its error is temporary if a later lookup may succeed.
func (c letterSender) partyOf(to did.ID) (did.Party, error) {
	party, err := c.lookup(to)
	if err != nil {
		return party, lookupError(fmt.Errorf("the recipient's DID cannot be looked up: %w", err))
	}
	if err := checkRoutes(party); err != nil {
		return party, err
	}
	party.Routes, err = labelledRoutes(party.Routes, c.options.Labels)
	return party, err
}

// labelledRoutes returns the routes that can carry the labels, with the persona in their URLs.
func labelledRoutes(routes []did.Route, labels outbox.Labels) (direct []did.Route, err error) {
	if labels == (outbox.Labels{}) {
		return routes, nil
	}
	for _, r := range routes {
		if !hasMediator(r) {
			r.URI = cli.WithPersona(r.URI, labels.Persona)
			direct = append(direct, r)
		}
	}
	if len(direct) == 0 {
		return nil, errors.New("this DID gets mail only through a mediator, which passes on neither a tag nor a persona: send the message without them")
	}
	return direct, nil
}

func hasMediator(r did.Route) bool { return len(r.RoutingKeys) > 0 || strings.HasPrefix(r.URI, "did:") }

// from returns the sender that a letter names, or "".
func (c letterSender) from() did.ID {
	if c.options.Anonymous {
		return ""
	}
	return c.Identity.DID()
}

// encrypt packs a draft as authcrypt, or as anoncrypt for an anonymous letter. parts is nil if the files go inline.
func (c letterSender) encrypt(d Draft, to did.Party, parts []outbox.Part) ([]byte, didcrypt.ContentKey, error) {
	m := d.message(c.from(), to.ID, parts)
	if c.options.Anonymous {
		return didcrypt.Encrypt(m, nil, to, d.earlier)
	}
	secret, err := wallet.PublishedSecret(c.Identity, c.lookup, c.Notify)
	if err != nil {
		return nil, nil, err
	}
	return didcrypt.Encrypt(m, &secret, to, d.earlier)
}

// seal encrypts a draft for its own sender, so that it can wait on the disk until the recipient's keys are known.
func (c letterSender) seal(d Draft) ([]byte, error) {
	return sent.Seal(d.message("", "", nil), c.Identity)
}

// unseal is the reverse of seal.
func (c letterSender) unseal(sealed []byte) (Draft, error) {
	opened, err := didcrypt.Open(sealed, wallet.SecretsOf(c.Identity), did.ID.Party)
	return draftOf(opened.Message), err
}

// keysOf returns the keys that envelopes for a party may be encrypted with.
func keysOf(to did.Party) (keys [][]byte) {
	for _, k := range to.Agreement {
		if k.Key != nil {
			keys = append(keys, k.Key.Bytes())
		}
	}
	return keys
}

// hasKeys reports whether a party still has all these keys.
func hasKeys(to did.Party, keys [][]byte) bool {
	present := keysOf(to)
	for _, key := range keys {
		if !slices.ContainsFunc(present, func(k []byte) bool { return bytes.Equal(k, key) }) {
			return false
		}
	}
	return true
}

// retryAfter is Retry for a function that has been called once, and has returned first.
func (c letterSender) retryAfter(ctx context.Context, first error, call func() error) error {
	isFirst := true
	return c.Retry(ctx, func() error {
		if isFirst {
			isFirst = false
			return first
		}
		return call()
	})
}

// timed returns the error of a call, and the time that it has taken.
func timed(call func() error) try {
	start := time.Now()
	err := call()
	return try{err: err, delay: time.Since(start)}
}

// overRoutes calls the routes in order, in each round of --retry, until one succeeds. Relays that have timed out come last.
// If all fail, the result has the error with the highest retryRank, so that one route's refusal does not end a letter
// that another may still accept.
func (c letterSender) overRoutes(ctx context.Context, routes []did.Route, silences *transport.Silences, call func(did.Route) try) (t try) {
	last := make([]try, len(routes))
	var tries []func() error
	for i, route := range silences.Order(routes) {
		tries = append(tries, func() error {
			last[i] = call(route)
			silences.Note(route.URI, last[i].err, last[i].delay)
			return last[i].err
		})
	}
	if err := c.Retry(ctx, tries...); err == nil || ctx.Err() != nil {
		return try{err: cli.Interrupted(ctx, err)}
	}
	for _, route := range last {
		t.delay += route.delay
		t.tooLarge = t.tooLarge || transport.FailureIn(route.err).TooLarge
		t.doubtful = t.doubtful || transport.FailureIn(route.err).Doubtful
		if t.err == nil || retryRank(route.err) > retryRank(t.err) {
			t.err = route.err
		}
	}
	t.doubtful = t.doubtful || isUnfit(t.err)
	t.err = withOtherReasons(t.err, last)
	return t
}

// withOtherReasons appends the error texts of the other routes to err. It does not wrap them, so only err decides the
// verdict. A proxy outage is mentioned once.
func withOtherReasons(err error, routes []try) error {
	for _, route := range routes {
		sameOutage := cli.ProxyOutage(err) != nil && cli.ProxyOutage(route.err) != nil
		if !sameOutage && !strings.Contains(err.Error(), route.err.Error()) {
			err = fmt.Errorf("%w; %v", err, route.err)
		}
	}
	return err
}

// routeSender returns a function that sends envelope on a route. Consecutive attempts on one route send the same
// bytes. Only the last route's wrapped envelope is cached, because an untrusted DID may name many mediators.
func (c letterSender) routeSender(to did.ID, envelope []byte) func(context.Context, did.Route) error {
	var endpoint string
	var wrapped []byte
	var wrappedFor did.Route
	return func(ctx context.Context, route did.Route) error {
		if wrapped == nil || !reflect.DeepEqual(route, wrappedFor) {
			uri, forward, err := didcrypt.Wrap(envelope, to, route, c.lookup)
			if err != nil {
				return lookupError(err)
			}
			endpoint, wrapped, wrappedFor = uri, forward, route
		}
		return c.Send(ctx, endpoint, wrapped)
	}
}

// retryRank ranks the failure of a route: the higher it is, the likelier is a later success.
func retryRank(err error) int {
	failure, wasCalled := errors.AsType[transport.Failure](err)
	switch {
	case failure.Verdict == verdict.RefusedForNow:
		return 4
	case cli.IsTemporary(err):
		return 3
	case wasCalled && failure.Verdict != verdict.RefusedForGood, isUnfit(err):
		return 2
	case wasCalled:
		return 1
	}
	return 0
}

// lookupError marks the error of a lookup as temporary if a later lookup may succeed.
func lookupError(err error) error {
	if transport.MayWorkLater(err) {
		return cli.Temporary(err)
	}
	return err
}

// withTorsocks returns options with the Tor proxy of torsocks, if this command runs under torsocks and --socks named no
// proxy. The result is saved with a new letter; a retry leaves a waiting letter's saved options unchanged.
func withTorsocks(options outbox.Options) outbox.Options {
	if proxy, _, _ := torsocks.Address(); proxy != "" && (options.Socks == "" || options.Torsocks) {
		options.Socks, options.Torsocks = proxy, true
	}
	return options
}

// networkOf returns the network for the calls with these options.
func networkOf(options outbox.Options) transport.Network {
	network := transport.NewNetwork(options.Socks).OfOnion(options.OnlyOnion)
	if options.Torsocks {
		return network.AfterTorsocks(options.Socks)
	}
	return network
}

// heldByTorsocks returns an error if torsocks would force the final attempt of an expired letter through Tor, which its
// relay may refuse.
func heldByTorsocks(l outbox.Letter) error {
	if l.IsExpired() && withTorsocks(l.Options).Torsocks != l.Options.Torsocks {
		return errors.New("its next try is the last, and its relay may refuse Tor, so only a command without torsocks tries it")
	}
	return nil
}

// forLookup returns the letterSender that looks up the recipient of a new letter. The letter may turn out to repeat one
// that was written under torsocks, so the lookup takes Tor while such a letter to this recipient is open.
func (c letterSender) forLookup(ctx context.Context, p Retrier, to did.ID) letterSender {
	if _, err := to.Party(); err == nil || c.options.Socks != "" {
		return c
	}
	for _, e := range p.entries() {
		if e.IsOpen() && e.Options.Torsocks && e.To == to {
			return newLetterSender(ctx, withTorOf(e.Options, c.options), c.Identity, c.Notify)
		}
	}
	return c
}

// withTorOf returns options with the torsocks proxy from earlier.
func withTorOf(earlier, options outbox.Options) outbox.Options {
	options.Socks, options.Torsocks = earlier.Socks, true
	return options
}

// keepTor makes a repeat go through Tor if the letter was written under torsocks, because the user may forget to type
// torsocks again.
func (o *ownLetter) keepTor(ctx context.Context, p Retrier) {
	if !o.earlier.IsOpen() || !o.earlier.Options.Torsocks || o.options.Socks != "" {
		return
	}
	o.Notify.Tell("this message was written under torsocks, and keeps Tor; to send it without Tor, first run: %s", p.cancelCommand(o.at))
	o.changeOptions(ctx, withTorOf(o.earlier.Options, o.options), o.Identity)
}
