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

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/torsocks"
	"github.com/holdmail/holdmail/appliance/internal/cli"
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
		return did.Party{}, lookupError(fmt.Errorf("the recipient's DID cannot be looked up: %w", err))
	}
	if err := checkRoutes(party); err != nil {
		return did.Party{}, err
	}
	if party.Routes, err = labelledRoutes(party.Routes, c.options.Labels); err != nil {
		return did.Party{}, err
	}
	return party, nil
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
func (c letterSender) encrypt(d Draft, to did.Party, parts []outbox.Part) ([]byte, error) {
	m := d.message(c.from(), to.ID, parts)
	if c.options.Anonymous {
		return didcrypt.Anoncrypt(m, to)
	}
	secret, err := wallet.PublishedSecret(c.Identity, c.lookup, c.Notify)
	if err != nil {
		return nil, err
	}
	return didcrypt.Authcrypt(m, secret, to)
}

// seal encrypts a draft for its own sender, so that it can wait on the disk until it gets its shape.
func (c letterSender) seal(d Draft) ([]byte, error) {
	return sent.Seal(d.message("", "", nil), c.Identity)
}

// hasKey reports whether seal works.
func (c letterSender) hasKey() bool { return c.Identity != nil && c.Identity.AgreementKey() != nil }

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
