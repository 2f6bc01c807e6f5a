// Package config holds every setting of the relay: its name, default, bounds and help
// text.
//
// Begin with [Load], which takes [NewFlags] and variables in the form of os.Environ, and returns the [Config] for
// [github.com/holdmail/holdmail/appliance.New]. docs/settings.md lists the variables.
//
// To add a setting, add a field to Config and a row to the table in settings.go. The
// environment variable, the flag, the help text and docs/settings.md follow from the row, and
// so does whether the value is resolved as a path or hidden as a secret.
// The package does not know what a setting is used for. Only the assembly and the commands
// import it, and pass to every other package the options that it needs. The room also has the packages below
// appliance/internal/settings.
//
// The room config may import: pull, hooks, network, status, storage, did, base, ratelimit.
package config

import (
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/settings/relayfile"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/engineinfo"
)

// The resolvers that Config.Resolvers can name. The first four resolve the DID method of
// the same name, and the Gatekeeper resolves all methods.
const (
	ResolverKey        = "key"
	ResolverJWK        = "jwk"
	ResolverPeer       = "peer"
	ResolverWeb        = "web"
	ResolverGatekeeper = "gatekeeper"
)

// DatabaseName is the name of the database in Config.DataFolder, for the engine bolt.
const DatabaseName = relayfile.DatabaseName

// Config has the values of all settings. Load checks that each is valid and that they fit
// together.
type Config struct {
	Version      string              // the program's version; not a setting
	Installation status.Installation // decides which commands the relay advises; not a setting
	// Settings and File say how the values were given, for the operator. Load leaves them empty.
	Settings []Setting
	File     string // path of the settings file
	// StateFolder is the default data folder, which no setting moves. Load leaves it empty.
	StateFolder string

	Port        uint16 // 0 takes any free port; Load does not allow it
	BindAddress string // an IP address or a host name, without a port
	BasePath    string // "" or a path such as "/didcomm", where the API is served besides "/"
	PublicURL   string // the URL has no trailing slash; "" if the relay has none
	OnionName   string // the name of the relay's onion service, in lower case; "" if it has none
	HTTPS       HTTPS

	Resolvers  []string // the relay asks them in this order
	Gatekeeper string   // base URL, without a trailing slash
	NodeURL    string   // URL of the node that answers wallets through the relay, without a trailing slash; "" for none
	WebPorts   []uint16 // ports that a did:web may name
	WebPrivate bool     // a did:web may lead to a private address

	TorProxy       string         // host and port of the SOCKS5 proxy for onion services; "" for none
	ShowIP         bool           // a relay with only an onion address need not hide its IP address
	DeliverPrivate []netip.Prefix // private addresses to which envelopes may be delivered
	MaxDeliveries  int            // concurrent deliveries to other relays
	RouteTimeout   time.Duration  // how long a delivery policy waits for an unreachable relay before it goes on

	Mailboxes      Mailboxes
	OwnerTTL       time.Duration // lifetime of mail for an owner on the list; 0 is MessageTTL
	NoForm         bool          // invitation links open no form in a browser
	NotifyInterval time.Duration // minimum time between two notifications for a mailbox
	MaxNotifyURLs  int           // how many URLs clients may set; 0 allows none

	AlertURL     string // secret URL that gets the relay's problems; "" for none
	HeartbeatURL string // secret URL that the relay calls while it can store mail; "" for none

	Engine     string // "bolt", "memory" or "redis"
	RedisURL   string // the URL may contain a password
	Eviction   string // "refuse" or "accept" a Redis server that deletes mail when its memory is full
	Replicas   int    // how many Redis replicas must have a write; 0 is "auto", and -1 none
	DataFolder string // folder of the database and of ACME certificates
	DiskFloor  int64  // free disk space that deposits leave, in bytes

	UploadLimit    int64 // maximum size of a deposit's body, in bytes
	MaxRecipients  int   // recipients per envelope
	MemoryBudget   int64 // memory for all requests together, in bytes
	MaxConnections int   // connections that are open at the same time
	MaxWaiters     int   // fetches that wait for mail at the same time
	MessageTTL     time.Duration
	Caps           storage.Caps

	Webhook     Webhook
	OpenPayload OpenPayload

	RateLimit        bool          // false turns all budgets off
	RateWindow       time.Duration // time in which a spent budget refills
	ReadPerSource    int64         // requests per window
	ReadGlobal       int64         // requests per window
	DepositPerSource int64         // bytes per window
	DepositGlobal    int64         // bytes per window
	MaxSources       int           // how many sources have budgets of their own at the same time
	IPv6Bits         int           // length of the IPv6 prefix that identifies a source

	TrustedProxies   []netip.Prefix
	ForwardingHeader string      // a source.Header
	ProxyProtocol    bool        // trusted proxies send a PROXY header on the port
	UnixSocket       string      // path of the Unix socket; "" for none
	UnixMode         fs.FileMode // permissions of the Unix socket
	UnixSource       string      // how a proxy on the socket passes the client's address: "none", "headers" or "proxy-protocol"
	Onion            Onion

	ControlSocket string // path of the operator's Unix socket; "" for none
	ControlGroup  string // group that may open ControlSocket; "" for the relay's user and root only

	Metrics string // address and port of the figures for Prometheus; "" for none

	Page string // address and port of the status page on loopback, or the path of a Unix socket; "" for none
	// PageHostPort is the port on the loopback of a container's host that leads to Page; 0 for none.
	PageHostPort uint16

	LogLevel  slog.Level
	LogFormat string // "auto", "text" or "json"
}

// HTTPS says where the certificate comes from: two files, or an ACME server. The zero value
// is plain HTTP.
type HTTPS struct {
	CertFile, KeyFile string

	Domains       []string // names that get certificates by ACME
	AcceptTerms   bool     // the owner accepts the terms of the ACME server
	Email         string   // contact for the ACME server; "" for none
	Directory     string   // URL of the ACME server
	CAFile        string   // authority that signed the ACME server's certificate; "" for the system's authorities
	ChallengePort uint16   // port for HTTP-01 challenges; 0 for none
}

// On reports whether the relay serves HTTPS.
func (h HTTPS) On() bool { return h.CertFile != "" || len(h.Domains) > 0 }

// Mailboxes lists the owners for whom the relay keeps mail. The zero value is everyone.
type Mailboxes struct {
	Owners []did.ID // nil if File is set
	File   string   // path of the list of owners; "" for none
}

// Closed reports whether the relay keeps mail only for the owners on a list.
func (m Mailboxes) Closed() bool { return m.File != "" || len(m.Owners) > 0 }

// ShortestTTL returns the time after which the first messages expire.
func (c Config) ShortestTTL() time.Duration {
	if c.OwnerTTL == 0 {
		return c.MessageTTL
	}
	return min(c.MessageTTL, c.OwnerTTL)
}

// Onion says where Tor connects to the relay, and limits all clients from Tor together.
// These limits are separate from the limits of other clients, so that a flood through Tor does not
// use up the budgets of the others. The budget of one source is the same for both.
type Onion struct {
	Listen   string      // path of a Unix socket, or address and port on loopback; "" for no listener
	Mode     fs.FileMode // permissions of the Unix socket
	Group    string      // group of the Unix socket; "" keeps the relay's own
	Circuits bool        // Tor names the circuit of each connection

	CircuitsPerWindow int64 // circuits that make their first request
	ReadGlobal        int64 // requests per window
	DepositGlobal     int64 // bytes per window
}

// Webhook are the settings for webhooks. All limits are for each home computer by itself.
type Webhook struct {
	Setups      []seal.Setup // setup codes of the home computers; none if the relay accepts no webhooks
	MaxBody     int64        // maximum size of a delivery's body, in bytes
	Caps        storage.HookCaps
	TTL         time.Duration
	MaxLive     int   // senders that wait for a home computer's answer at the same time
	RatePerHook int64 // deliveries to one hook per minute
	Rate        int64 // deliveries to all hooks per minute
}

// On reports whether the relay accepts webhooks.
func (w Webhook) On() bool { return len(w.Setups) > 0 }

// OpenPayload are the settings for the relay, the cache, the archive and the directory of OpenPayload.
type OpenPayload struct {
	On        bool
	Live      string // "off", "token" or "open"
	LiveCopy  bool   // a message that was received live stays in the cache
	MaxBytes  int64  // maximum size of all messages
	MaxDIDs   int64
	TTL       time.Duration // longest time for which a message is kept
	Window    time.Duration // time in which all chunks of a set must arrive
	Calls     int64         // calls of one source per rate limit window
	SendBytes int64         // bytes of one source's messages per rate limit window
	DNS       string        // address and port of the server for the TXT records of personas; "" for the system's resolver
}

// Endpoint returns the URL of the relay for a DID document. It has the host of the public URL or, without one, the
// onion name. Endpoint returns "" if the relay has neither.
func (c Config) Endpoint() string {
	switch {
	case c.PublicURL != "":
		return strings.TrimSuffix(c.PublicURL, c.BasePath) + c.BasePath
	case c.OnionName != "":
		return "http://" + c.OnionName + c.BasePath
	}
	return ""
}

// FurtherEndpoints returns the endpoints of the relay at its other ACME domains, such as a name that it had before. They
// have the port of Endpoint. There are none unless the public URL has one of the domains, since a proxy may then stand
// between clients and those names.
func (c Config) FurtherEndpoints() (all []string) {
	u, err := url.Parse(strings.ToLower(c.PublicURL))
	if err != nil || u.Scheme != "https" || !slices.Contains(c.HTTPS.Domains, u.Hostname()) {
		return nil
	}
	port := strings.TrimSuffix(strings.TrimPrefix(u.Host, u.Hostname()), ":443")
	for _, domain := range c.HTTPS.Domains {
		if domain != u.Hostname() {
			all = append(all, "https://"+domain+port+c.BasePath)
		}
	}
	return all
}

// LocalURL returns the URL of the relay for programs on this machine. With HTTPS it is the
// endpoint of the public URL, if there is one, because the certificate is for that name.
func (c Config) LocalURL() string {
	scheme, host := "http", c.BindAddress
	if c.HTTPS.On() {
		if c.PublicURL != "" {
			return c.Endpoint()
		}
		scheme = "https"
	}
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return scheme + "://" + net.JoinHostPort(host, strconv.Itoa(int(c.Port)))
}

// Files returns the path that each setting for a file names, by its variable. The path is "" if the relay uses no such file.
func (c Config) Files() map[string]string {
	redisCA := ""
	if c.Engine == "redis" {
		redisCA = relayfile.RedisCAFile(c.RedisURL)
	}
	return map[string]string{
		"HOLDMAIL_MAILBOXES": c.Mailboxes.File,
		"HOLDMAIL_TLS_CERT":  c.HTTPS.CertFile,
		"HOLDMAIL_TLS_KEY":   c.HTTPS.KeyFile,
		"HOLDMAIL_ACME_CA":   c.HTTPS.CAFile,
		"ARCHON_REDIS_URL":   redisCA,
	}
}

// UploadMemory returns the memory limit that one source needs for the largest deposit or
// webhook delivery.
func UploadMemory(c Config) int64 {
	return membudget.MinLimit(footprint.Request + max(footprint.Body(c.UploadLimit), c.Webhook.memory()))
}

// MinMemory returns the smallest MemoryBudget that allows the largest deposit and webhook
// delivery.
func MinMemory(c Config) int64 { return CommitBytes(c) + membudget.MinTotal(UploadMemory(c)) }

// CommitBytes returns how many bytes of bodies the storage engine copies at the same time,
// at most.
func CommitBytes(c Config) int64 {
	return engineinfo.BatchBytes + max(c.UploadLimit, c.Webhook.SealedBytes())
}

// SealedBytes returns the maximum size of an encrypted delivery. It is 0 if the relay accepts
// no webhooks.
func (w Webhook) SealedBytes() int64 {
	if !w.On() {
		return 0
	}
	return footprint.Plaintext(w.MaxBody, footprint.DeliveryHeaders) + footprint.SealOverhead
}

// memory returns the maximum memory that a delivery needs. It is 0 if the relay accepts no
// webhooks.
func (w Webhook) memory() int64 {
	if !w.On() {
		return 0
	}
	return footprint.Sealing(footprint.Plaintext(w.MaxBody, footprint.DeliveryHeaders))
}
