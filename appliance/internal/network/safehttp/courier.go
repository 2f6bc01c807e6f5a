package safehttp

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
)

// Timeouts holds the timeouts of a Courier.
type Timeouts struct {
	Connect time.Duration // for the connection: DNS lookup, proxy and TLS handshake
	Total   time.Duration // for the whole request, its answer included
}

// Options configure a Courier.
type Options struct {
	Proxy   string         // host:port of the SOCKS5 proxy for onion services; may be ""
	OnlyTor bool           // all hosts outside the local network are called through Proxy
	Private []netip.Prefix // allowed addresses besides public addresses
	OwnHost string         // name or address under which the Internet reaches this machine; may be ""
	TLS     *tls.Config    // trusted authorities; nil means the system's authorities

	Clearnet Timeouts // the default is 10 and 60 seconds
	Onion    Timeouts // the default is 60 and 110 seconds
}

// Message is what a Courier posts.
type Message struct {
	MediaType string
	// Header, if not nil, is called when a request is about to be written, and returns headers for it.
	Header func() http.Header
	Body   []byte
	// Stream, if not nil, takes the place of Body. It returns StreamBytes bytes, and is called for each request.
	Stream      func() io.Reader
	StreamBytes int64
	// Targets are at the same endpoint. A Courier posts to the next one only if the last one
	// answered 404 or 405, and not as a relay's own refusal. There is at least one.
	Targets []Target
	// Choose, if not nil, takes the place of Targets at an onion service or a public address. It calls post
	// for each path that it wants to try, and Send returns its error, which must be a *Failure. Other hosts
	// keep the stricter Targets, so that a client learns nothing from their answers.
	Choose func(post func(posting.Path) posting.Answer) error
	// Progress is called when bytes were sent or received. It may be called concurrently.
	Progress func(bytes int)
	// Get requests a document of the MediaType, without a body.
	Get bool
	// Refuses, if not nil, reports whether the sender may learn of a status that ends this message: a relay's own refusal,
	// or a 413. Send returns such a status even from a host without a public address.
	Refuses func(status int) bool
}

// Target is a URL below an endpoint, or the endpoint itself.
type Target struct {
	Path string // appended to the endpoint's path; "", or beginning with a slash
	// Accept returns nil if an answer with a 2xx status confirms the delivery, else a *Failure.
	Accept func(status int, answer []byte) error
}

// Courier posts request bodies to endpoints that untrusted clients name. It reaches
// onion services through the proxy, and does not look up their names anywhere else. It
// connects to all other hosts directly, unless the options forbid that, and ignores the
// proxies of the environment. Every request uses a new connection, and every host gets
// Tor circuits of its own. A Courier is safe for concurrent use.
type Courier struct {
	options Options
	public  func(netip.Addr) bool // is elsewhere, except in tests
	key     []byte                // for circuit
}

// NewCourier returns a Courier. It uses the defaults for timeouts that are zero.
func NewCourier(o Options) *Courier {
	if o.Clearnet == (Timeouts{}) {
		o.Clearnet = Timeouts{10 * time.Second, 60 * time.Second}
	}
	if o.Onion == (Timeouts{}) {
		o.Onion = Timeouts{60 * time.Second, 110 * time.Second}
	}
	key := make([]byte, sha256.Size)
	rand.Read(key) // never fails
	return &Courier{o, elsewhere, key}
}

// Send posts m to an endpoint. It returns nil if a target has accepted it. It reads at most 128 KiB
// of the answer, and does not follow redirects. It returns ErrEndpoint if the endpoint is not
// Deliverable or its onion name is not valid, the cause of ctx if ctx has ended, and a *Failure for all
// other errors, including any status other than 2xx.
//
// A host without a public address is treated as sendPrivately describes.
func (c *Courier) Send(ctx context.Context, to Endpoint, m Message) error {
	err := to.Deliverable()
	if err != nil {
		return err
	}
	start := time.Now()
	switch {
	case to.Onion():
		err = c.exchange(ctx, c.options.Onion, c.dialOnion, to, m)
	case !c.options.OnlyTor:
		err = c.exchange(ctx, c.options.Clearnet, c.dialPublic, to, m)
	case c.privateDialer().TakesTor(ctx, to.address()):
		// The guard of dialPublic would tell a client which addresses are this machine's. An exit is a stranger to them.
		err = exitFailure(c.exchange(ctx, c.options.Onion, c.dialTor, to, m))
	default:
		err = errNotPublic
	}
	if errors.Is(err, errNotPublic) {
		err = c.sendPrivately(ctx, start, c.dialPrivate, to, m)
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx) // the reason for err
	}
	return err
}

// Get requests a document of one of the media types, and returns nil if accept does. It connects and
// fails like Send. If the document is not what the client may see, accept must return a *Failure, so that
// Get can hide what is in the network of this machine.
func (c *Courier) Get(ctx context.Context, from Endpoint, mediaTypes string, accept func(document []byte) error) error {
	target := Target{Accept: func(_ int, answer []byte) error { return accept(answer) }}
	return c.Send(ctx, from, Message{MediaType: mediaTypes, Targets: []Target{target}, Progress: func(int) {}, Get: true})
}

// dial opens a connection without TLS.
type dial func(ctx context.Context, to Endpoint) (net.Conn, error)

// How many bytes of a body add a second to the timeout of its request.
const (
	minSpeed    = 64 << 10
	minTorSpeed = 4 << 10
)

// uploadTime returns what the size of m adds to the timeout of its request.
func (c *Courier) uploadTime(to Endpoint, m Message) time.Duration {
	speed := int64(minSpeed)
	if to.Onion() || c.options.OnlyTor {
		speed = minTorSpeed
	}
	return time.Duration(max(m.StreamBytes, int64(len(m.Body)))/speed) * time.Second
}

// exchange posts m where m.Choose says. Without that it posts to one target after the other, until
// one has the path.
func (c *Courier) exchange(ctx context.Context, timeouts Timeouts, by dial, to Endpoint, m Message) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Total+c.uploadTime(to, m))
	defer cancel()
	post := func(path posting.Path) posting.Answer {
		return c.postTo(ctx, timeouts.Connect, by, to.Below(string(path)), m)
	}
	if m.Choose != nil {
		return m.Choose(post)
	}
	for _, target := range m.Targets {
		answer := post(posting.Path(target.Path))
		err = answer.Err
		if err == nil {
			err = target.Accept(answer.Status, answer.Body)
		}
		if f, ok := errors.AsType[*Failure](err); !ok || f.ByRelay || f.Status != http.StatusNotFound && f.Status != http.StatusMethodNotAllowed {
			return err
		}
	}
	return err
}

// postTo connects and posts m.
func (c *Courier) postTo(ctx context.Context, connectTimeout time.Duration, by dial, to Endpoint, m Message) posting.Answer {
	conn, err := c.connect(ctx, connectTimeout, by, to, m.Progress)
	if err != nil {
		return posting.Answer{Err: err}
	}
	defer conn.Close()
	return post(ctx, conn, to, m)
}

// connect opens a connection, with TLS if the endpoint's scheme is https.
func (c *Courier) connect(ctx context.Context, timeout time.Duration, by dial, to Endpoint, progress func(int)) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := by(ctx, to)
	if err != nil {
		return nil, err
	}
	conn = countingConn{conn, progress}
	if to.Scheme != "https" {
		return conn, nil
	}
	tlsConn, err := handshake(ctx, conn, to, c.options.TLS)
	if err != nil {
		conn.Close()
	}
	return tlsConn, err
}

// countingConn reports the bytes that it reads and writes.
type countingConn struct {
	net.Conn
	progress func(bytes int)
}

// Read implements net.Conn.
func (c countingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.progress(n)
	return n, err
}

// Write implements net.Conn.
func (c countingConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.progress(n)
	return n, err
}

// circuit returns a password that makes Tor use separate circuits for host. It does not
// reveal host, and changes when the program restarts.
func (c *Courier) circuit(host string) string {
	mac := hmac.New(sha256.New, c.key)
	mac.Write([]byte(host))
	return hex.EncodeToString(mac.Sum(nil))
}
