// Package client makes a wallet's calls to a relay.
//
// Begin with [New] and the URL of a relay. Anyone can call [Client.Deposit]. The owner of an [identity.Identity] gets
// its mail with [Client.Fetch], and the relay keeps that mail until [Client.Remove]. [Temporary] reports whether a
// failed call may succeed later.
//
// A client does not trust the relay: it limits the size of every answer, the number of messages
// in it, and how slowly it may arrive. An answer that ends early is an error. Errors and
// ids contain nothing that a terminal could take for a command. The package never opens
// an envelope and does not save any.
//
// The room client may import: network, status, outgoing, policy, storage, did, base.
package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/outgoing"
)

const (
	defaultMaxAnswer   = 64 << 20 // fits a full mailbox of 16 MiB, JSON escapes included
	defaultMaxMessages = 10_000   // fits a full mailbox
	defaultIdleTimeout = time.Minute
	maxShortAnswer     = 4 << 20          // bytes of an answer without messages: fits 100,000 ids
	maxError           = 64 << 10         // bytes of an answer that is not a 200
	torRoundTrip       = 30 * time.Second // the longest round trip through six relays of Tor
)

// Client calls one relay. It is safe for concurrent use.
type Client struct {
	// HTTP makes the calls. New sets a client that uses the proxies of the environment,
	// does not follow redirects and has no timeout.
	HTTP *http.Client
	// Installation, unless it is nil, words the commands for the operator in errors. A status.Installation does that.
	Installation interface{ Command(args string) string }
	// MaxAnswer is the size limit of an answer, in bytes. New sets 64 MiB.
	MaxAnswer int64
	// MaxMessages is how many messages to accept in one answer. New sets 10,000, which is
	// a full mailbox unless the relay's owner allows more.
	MaxMessages int
	// MaxEnvelope is the size limit of one envelope in an answer, in bytes as the relay
	// writes it. The client holds one envelope at a time in memory. 0 means no other limit
	// than MaxAnswer.
	MaxEnvelope int64
	// IdleTimeout is how long a call may go on while no byte is sent or received, or fewer
	// than idle.MinSpeed. 0 means no timeout. New sets a minute.
	IdleTimeout time.Duration
	// Audience, if it is not "", is the relay's public endpoint. The client then makes
	// proofs for that relay only. If Audience is "", a proof names the relay if the relay
	// calls itself by the URL that is called. Any other relay gets a plain proof, which
	// names no relay. Set policy.Here only for a relay on this machine: all relays without
	// a public name accept it.
	Audience string
	// NamedOnly makes no plain proof: a relay that does not call itself by the URL that is
	// called gets no signature, and the call returns ErrAudience.
	NamedOnly bool
	// Archive fetches and removes messages in the archive instead of the mailbox.
	Archive bool
	// Peek tells the relay that a fetch does not put the mail into its owner's hands for good. Mail that stays at the relay
	// then still counts as unread, so that the owner is warned before it expires.
	Peek bool
	// Discard tells the relay that the owner removes mail without saving it. Fetches may then have empty envelopes. If
	// Remove takes a part, each sender who is in the middle of a file in parts begins again.
	Discard bool
	// DiscardBefore, if it is not zero, says that Discard concerns all mail which has arrived up to this time. The uploads
	// that began by then start again, even if a reader has taken their parts, so no sender learns whether it has.
	DiscardBefore time.Time
	// RawParts tells the relay that the owner's reader joins files from raw parts (docs/clients/parts.md), which are a
	// quarter smaller. The relay announces that to senders until a fetch does not say so.
	RawParts bool
	// Bystander tells the relay that a fetch leaves the mail for another reader, so its RawParts changes no announcement.
	Bystander bool
	// After, if it is not "", is the id of the message after which a fetch begins. The reference service ignores it.
	After string

	base     string
	proxied  bool          // calls go through a SOCKS proxy
	selftest bool          // every call is marked as part of a self-test
	losses   *lossReceiver // set by WithLosses; a pointer, so that clients stay comparable
	saved    *savedMail    // set by WithSaved
	spare    *spare        // set by Eager
}

// New returns a client for the relay at base, an http or https URL. A trailing slash
// and the base path /didcomm are optional.
func New(base string) (*Client, error) { return NewWith(base, outgoing.Dialer{}) }

// NewWith is like New for a client whose connections d makes.
func NewWith(base string, d outgoing.Dialer) (*Client, error) {
	u, err := url.Parse(base)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("a relay's address is an http or https URL without query, such as https://relay.example")
	}
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	d.Neighbours = strings.HasSuffix(strings.ToLower(u.Hostname()), ".local")
	return &Client{
		HTTP:        &http.Client{Transport: d.ClientTransport(), CheckRedirect: noRedirects},
		MaxAnswer:   defaultMaxAnswer,
		MaxMessages: defaultMaxMessages,
		IdleTimeout: defaultIdleTimeout,
		base:        strings.TrimRight(base, "/"),
		proxied:     d.Rule != outgoing.Rule{} && d.NeedsTor(u.Hostname()),
	}, nil
}

// URL returns the address that the client calls.
func (c *Client) URL() string { return c.base }

// Health returns nil if the relay is ready.
func (c *Client) Health(ctx context.Context) error { return c.health(ctx, "/health") }

// FetchHealth returns nil if mail can be fetched, even if the relay has no room for more. For an older relay it is Health.
func (c *Client) FetchHealth(ctx context.Context) error { return c.health(ctx, "/health?for=fetch") }

func (c *Client) health(ctx context.Context, path string) error {
	var answer struct {
		Ready bool `json:"ready"`
	}
	if err := c.get(ctx, path, &answer); err != nil {
		return err
	}
	if !answer.Ready {
		return errors.New("the relay is not ready")
	}
	return nil
}
