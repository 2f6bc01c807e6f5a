package config

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
)

// setting is one row of the table. It can be set by an environment variable and by a flag of
// holdmail serve.
type setting struct {
	env, flag    string
	defaultValue string // "" if the setting has no default, or one that Load works out
	holds        content
	parser
	help string
}

// content says whether the value of a setting is a path or a secret. A row may combine one kind of each with |.
type content uint8

// plain is a value that is used and shown as it is given.
const plain content = 0

const (
	anyPath      content = 1 << iota // every value is a path, and a relative one starts at the current folder
	absolutePath                     // a value is a path if it is absolute, and otherwise a word, an address or a list
	secret                           // messages show only a checksum of the value
	password                         // the value is the URL of a Redis server, and messages show it without its login
	codes                            // the value has setup codes, and messages show the names of their keys
)

// has reports whether c has one of the kinds.
func (c content) has(kinds content) bool { return c&kinds != 0 }

// String returns both names of the setting.
func (s setting) String() string { return fmt.Sprintf("%s (--%s)", s.env, s.flag) }

// group is a part of the table, with a heading in the help and in docs/settings.md.
type group struct {
	title    string
	when     string // a sentence on when to change the settings
	page     string // the page in docs that has the details; "" for none
	settings []setting
}

// These bounds only keep sums of settings from overflowing.
const (
	maxBytes    = 1 << 50
	maxMessages = 1_000_000_000
	maxRequests = 1_000_000_000
)

const century = 100 * 365 * 24 * time.Hour

// groups returns the table of all settings. Their parsers write to c.
func groups(c *Config) []group {
	return []group{
		{"Basics", "Most relays need no other settings.", "install.md", []setting{
			{"ARCHON_DIDCOMM_PORT", "port", "4236", plain, number(&c.Port, 1, math.MaxUint16),
				"port to listen on"},
			{"ARCHON_BIND_ADDRESS", "bind", "0.0.0.0", plain, host(&c.BindAddress),
				"address to listen on"},
			{"HOLDMAIL_PUBLIC_URL", "public-url", "", plain, webURL(&c.PublicURL),
				"URL at which others reach the relay, without the base path /didcomm; the default is https:// and the first name in HOLDMAIL_ACME_DOMAIN"},
			{"HOLDMAIL_ACME_DOMAIN", "acme-domain", "", plain, domains(&c.HTTPS.Domains),
				"domains for which the relay gets HTTPS certificates from Let's Encrypt or another ACME server"},
			{"HOLDMAIL_ACME_ACCEPT_TERMS", "acme-accept-terms", "", plain, yes(&c.HTTPS.AcceptTerms),
				"yes to accept the terms of service of Let's Encrypt or the other ACME server"},
			{"HOLDMAIL_TRUSTED_PROXIES", "trusted-proxies", "", plain, prefixes(&c.TrustedProxies),
				"reverse proxies that may tell the relay a client's address; it believes nobody else, so that no client can pose as another"},
			{"CONCH_RELAY_SETUP", "relay-setup", "", codes, setupCodes(&c.Webhook.Setups),
				"setup codes of the computers that receive webhooks, with holdmail pull or as a Conch gateway; the default is the systemd credential relay-setup"},
			{"HOLDMAIL_DATA", "data", "", anyPath, folder(&c.DataFolder),
				"data folder, which has the database and the certificates; the default is $STATE_DIRECTORY, else $XDG_STATE_HOME/holdmail, else ~/.local/state/holdmail"},
			{"ARCHON_DIDCOMM_MAX_TOTAL_BYTES", "max-total-bytes", "268435456", plain, size(&c.Caps.TotalBytes, 1, maxBytes),
				"maximum size of all mailboxes together, so that mail cannot fill the disk"},
			{"ARCHON_DIDCOMM_MESSAGE_TTL_MS", "message-ttl-ms", "604800000", plain, lifetime(&c.MessageTTL, time.Millisecond),
				"how long the relay keeps a message; a number without a unit is milliseconds"},
		}},
		{"Certificates", "These are only for your own certificate files, or for an ACME server other than Let's Encrypt.", "https.md", []setting{
			{"HOLDMAIL_TLS_CERT", "tls-cert", "", anyPath, pemFile(&c.HTTPS.CertFile),
				"file with the certificate for HTTPS and its chain; the relay notices when the file changes"},
			{"HOLDMAIL_TLS_KEY", "tls-key", "", anyPath, pemFile(&c.HTTPS.KeyFile),
				"file with the private key of the certificate"},
			{"HOLDMAIL_ACME_EMAIL", "acme-email", "", plain, email(&c.HTTPS.Email),
				"e-mail address that the ACME server may write to"},
			{"HOLDMAIL_ACME_DIRECTORY", "acme-directory", "https://acme-v02.api.letsencrypt.org/directory", plain, webURL(&c.HTTPS.Directory),
				"directory URL of the ACME server"},
			{"HOLDMAIL_ACME_CA", "acme-ca", "", anyPath, pemFile(&c.HTTPS.CAFile),
				"file with the authority that has signed a private ACME server's own certificate; the default is the system's authorities"},
			{"HOLDMAIL_ACME_HTTP_PORT", "acme-http-port", "", plain, number(&c.HTTPS.ChallengePort, 1, math.MaxUint16),
				"additional port at which the ACME server can check the domain by plain HTTP"},
		}},
		{"Proxies", "These say how a reverse proxy reaches the relay.", "proxy.md", []setting{
			{"HOLDMAIL_FORWARDING_HEADER", "forwarding-header", string(source.ForwardedFor), plain, headerName(&c.ForwardingHeader),
				"header in which trusted proxies pass the client's address"},
			{"HOLDMAIL_PROXY_PROTOCOL", "proxy-protocol", "off", plain, onOff(&c.ProxyProtocol),
				"whether trusted proxies pass the client's address by the PROXY protocol instead of a header"},
			{"HOLDMAIL_LISTEN_UNIX", "listen-unix", "", anyPath, socketPath(&c.UnixSocket),
				"Unix socket to listen on, besides the port"},
			{"HOLDMAIL_LISTEN_UNIX_MODE", "listen-unix-mode", "0660", plain, fileMode(&c.UnixMode),
				"permissions of the Unix socket"},
			{"HOLDMAIL_LISTEN_UNIX_SOURCE", "listen-unix-source", "none", plain, oneOf(&c.UnixSource, "none", "headers", "proxy-protocol"),
				"how proxies on the Unix socket pass the client's address"},
			{"HOLDMAIL_BASE_PATH", "base-path", "/didcomm", plain, basePath(&c.BasePath),
				"path below which the relay answers, in addition to /"},
		}},
		{"Tor", "The command holdmail tor --write sets what most relays need. Tor has its own rate limits, so a flood there affects no other client. A circuit is one client's connection through Tor.", "tor.md", []setting{
			{"HOLDMAIL_ONION_NAME", "onion-name", "", plain, onionName(&c.OnionName),
				"the relay's onion address, which it gives to wallets if it has no public URL"},
			{"HOLDMAIL_HIDE_IP", "hide-ip", "on", plain, offOn(&c.ShowIP),
				"whether a relay or an identity with only an onion address calls the Internet only through Tor"},
			{"HOLDMAIL_ONION_LISTEN", "onion-listen", autoListen, absolutePath, onionListen(&c.Onion.Listen),
				"where Tor connects to the relay; auto is the Unix socket onion.sock in $RUNTIME_DIRECTORY, or off if that is not set"},
			{"HOLDMAIL_ONION_MODE", "onion-mode", "0660", plain, fileMode(&c.Onion.Mode),
				"permissions of the Unix socket for Tor"},
			{"HOLDMAIL_ONION_GROUP", "onion-group", "", plain, groupName(&c.Onion.Group),
				"group that may open the socket for Tor on a machine without systemd; name the primary group of Tor's user, and make the relay's user a member"},
			{"HOLDMAIL_ONION_CIRCUITS", "onion-circuits", "on", plain, onOff(&c.Onion.Circuits),
				"whether Tor's configuration has the line HiddenServiceExportCircuitID haproxy, which lets the relay give each circuit its own rate limit"},
			{"HOLDMAIL_ONION_CIRCUITS_PER_WINDOW", "onion-circuits-per-window", "300", plain, number(&c.Onion.CircuitsPerWindow, 1, maxRequests),
				"maximum number of new circuits per rate limit window, so that a client gains little by changing its circuit"},
			{"HOLDMAIL_ONION_READ_GLOBAL", "onion-read-global", "1000", plain, number(&c.Onion.ReadGlobal, 1, maxRequests),
				"maximum number of requests through Tor per rate limit window, not counting deposits"},
			{"HOLDMAIL_ONION_DEPOSIT_GLOBAL_BYTES", "onion-deposit-global-bytes", "32mb", plain, size(&c.Onion.DepositGlobal, 1, maxBytes),
				"maximum size of all deposits through Tor per rate limit window"},
		}},
		{"DID resolution", "The relay looks up (resolves) a DID's keys to check a client's proof. The defaults cover holdmail's own DIDs.", "resolving.md", []setting{
			{"HOLDMAIL_RESOLVERS", "resolvers", "key,jwk,peer,gatekeeper", plain, someOf(&c.Resolvers, ResolverKey, ResolverJWK, ResolverPeer, ResolverWeb, ResolverGatekeeper),
				"ways to look up a DID; the relay uses the first that supports the kind of DID, and gatekeeper supports every kind"},
			{"ARCHON_GATEKEEPER_URL", "gatekeeper", "", plain, webURL(&c.Gatekeeper),
				"URL of an Archon Gatekeeper, the server that looks up did:cid; the default is HOLDMAIL_NODE_URL, else http://localhost:4224"},
			{"HOLDMAIL_WEB_PORTS", "web-ports", "443", plain, ports(&c.WebPorts),
				"ports that a did:web may name, so that clients cannot reach other services"},
			{"HOLDMAIL_WEB_PRIVATE", "web-private", "off", plain, onOff(&c.WebPrivate),
				"whether a did:web may lead to a private address; off keeps clients from probing your network"},
		}},
		{"Archon wallets", "Archon's wallets expect their server (the node) and their mailbox at one URL.", "archon.md", []setting{
			{"HOLDMAIL_NODE_URL", "node-url", "", plain, webURL(&c.NodeURL),
				"URL of the Archon node to which the relay passes the calls that are not about mail"},
		}},
		{"Delivery to other relays", "The relay sends mail on to other relays if a wallet or a delivery policy asks for that.", "deliver.md", []setting{
			{"ARCHON_DIDCOMM_TOR_PROXY", "tor-proxy", "", plain, torProxy(&c.TorProxy),
				"address of Tor's SOCKS5 port, for onion services, and for all outside calls of a relay that hides its IP address"},
			{"HOLDMAIL_DELIVER_PRIVATE", "deliver-private", "off", plain, privateNetworks(&c.DeliverPrivate),
				"addresses in your own network to which the relay may deliver; off keeps clients from probing your network"},
			{"HOLDMAIL_MAX_DELIVERIES", "max-deliveries", "16", plain, number(&c.MaxDeliveries, 1, 10_000),
				"maximum number of concurrent deliveries to other relays"},
			{"HOLDMAIL_ROUTE_TIMEOUT", "route-timeout", "30m", plain, duration(&c.RouteTimeout, time.Second, century),
				"how long a delivery policy waits for an unreachable relay that has no standby, before it continues without that relay"},
		}},
		{"Owners", "With a list of owners, the relay keeps mail only for them.", "owners.md", []setting{
			{"HOLDMAIL_MAILBOXES", "mailboxes", "open", absolutePath, mailboxes(&c.Mailboxes),
				"the DIDs for which the relay keeps mail, or a file that lists them; open means everybody, and the relay notices when the file changes"},
			{"HOLDMAIL_OWNER_TTL", "owner-ttl", "", plain, lifetime(&c.OwnerTTL, time.Second),
				"how long the relay keeps a message for an owner on the list; the default is ARCHON_DIDCOMM_MESSAGE_TTL_MS"},
			{"HOLDMAIL_FORM", "form", "on", plain, offOn(&c.NoForm),
				"whether the invitation link of an owner on the list opens a form, in which anybody with a browser can write to that owner"},
		}},
		{"Notifications", "The relay can call a URL, such as a topic of ntfy, when mail arrives for an owner.", "notify.md", []setting{
			{"HOLDMAIL_NOTIFY_INTERVAL", "notify-interval", "60s", plain, duration(&c.NotifyInterval, time.Second, 24*time.Hour),
				"minimum time between notifications for a mailbox, so that mail cannot flood a phone"},
			{"HOLDMAIL_MAX_NOTIFY_URLS", "max-notify-urls", "1000", plain, number(&c.MaxNotifyURLs, 0, 10_000),
				"how many URLs clients may set for notifications, so that they cannot fill the memory"},
		}},
		{"Alerts", "Keep both URLs secret.", "alerts.md", []setting{
			{"HOLDMAIL_ALERT_URL", "alert-url", "", secret, secretURL(&c.AlertURL),
				"URL to which the relay posts its problems, such as a topic of ntfy"},
			{"HOLDMAIL_HEARTBEAT_URL", "heartbeat-url", "", secret, secretURL(&c.HeartbeatURL),
				"URL that the relay calls every five minutes while it can store mail"},
		}},
		{"Storage", "The limits keep one owner's mail, or many tiny messages, from filling the disk.", "limits.md", []setting{
			{"ARCHON_DIDCOMM_DB", "db", "bolt", plain, oneOf(&c.Engine, "bolt", "memory", "redis"),
				"where mail is kept: bolt is a file, redis is a Redis server, and memory loses all mail when the relay stops"},
			{"ARCHON_REDIS_URL", "redis-url", "redis://localhost:6379", absolutePath | password, redisURL(&c.RedisURL),
				"URL of the Redis server or its Sentinels, including the password if there is one"},
			{"HOLDMAIL_REDIS_EVICTION", "redis-eviction", "refuse", plain, oneOf(&c.Eviction, "refuse", "accept"),
				"whether the relay accepts a Redis server that deletes mail when its memory is full"},
			{"HOLDMAIL_REDIS_REPLICAS", "redis-replicas", "auto", plain, replicas(&c.Replicas),
				"how many Redis replicas must have new mail before it is accepted; auto is all healthy replicas with Sentinel, and otherwise none"},
			{"HOLDMAIL_DISK_FLOOR", "disk-floor", "32mb", plain, size(&c.DiskFloor, 0, maxBytes),
				"free disk space that the relay leaves to other programs; below it, new mail is refused"},
			{"ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES", "max-recipient-bytes", "16mb", plain, size(&c.Caps.RecipientBytes, 1, maxBytes),
				"maximum size of one mailbox"},
			{"HOLDMAIL_MAX_RECIPIENT_MESSAGES", "max-recipient-messages", "10000", plain, number(&c.Caps.RecipientMessages, 1, maxMessages),
				"maximum number of messages in one mailbox"},
			{"HOLDMAIL_MAX_MESSAGES", "max-messages", "500000", plain, number(&c.Caps.TotalMessages, 1, maxMessages),
				"maximum number of messages in all mailboxes"},
		}},
		{"Requests", "These limits keep large, slow or many requests from using up the memory and shutting others out. Lower them on a small machine. A source is one client address, and a network is an IPv4 address or a /48 of IPv6.", "", []setting{
			{"ARCHON_DIDCOMM_UPLOAD_LIMIT", "upload-limit", "5mb", plain, size(&c.UploadLimit, 1, 1<<30),
				"maximum size of a deposit, which is one encrypted message with its attachments"},
			{"HOLDMAIL_MAX_RECIPIENTS", "max-recipients", "1000", plain, number(&c.MaxRecipients, 1, 100_000),
				"maximum number of recipients of one envelope, so that it cannot fill many mailboxes"},
			{"HOLDMAIL_MEMORY_BUDGET", "memory-budget", "32mb", plain, size(&c.MemoryBudget, 1, maxBytes),
				"maximum memory that all running requests may use, including their headers; one network may use a quarter"},
			{"HOLDMAIL_MAX_CONNECTIONS", "max-connections", "512", plain, number(&c.MaxConnections, 8, 100_000),
				"maximum number of open connections; one network may use a quarter, also behind a trusted proxy"},
			{"HOLDMAIL_MAX_WAITERS", "max-waiters", "256", plain, number(&c.MaxWaiters, 0, 100_000),
				"maximum number of fetches that wait for mail, up to half of the connections; one source may use a tenth"},
			{"ARCHON_DIDCOMM_MAX_CHALLENGES", "max-challenges", "10000", plain, number(&c.Caps.Challenges, 1, 10_000_000),
				"maximum number of unused challenges, which are the random texts that wallets sign to fetch mail; one source may use a tenth"},
		}},
		{"Rate limits", "Each client address (a source) has a budget of requests and bytes, which refills over time. A further budget for all sources together keeps many clients from overloading the machine. Turn the limits off if a proxy already limits clients.", "limits.md", []setting{
			{"HOLDMAIL_RATE_LIMIT", "rate-limit", "on", plain, onOff(&c.RateLimit),
				"whether rate limits apply, including those for Tor and webhooks"},
			{"ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW", "rate-limit-window", "60s", plain, duration(&c.RateWindow, time.Second, 24*time.Hour),
				"rate limit window: the time in which a spent budget refills"},
			{"ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE", "read-per-source", "300", plain, number(&c.ReadPerSource, 1, maxRequests),
				"maximum number of requests from one source per rate limit window, not counting deposits"},
			{"ARCHON_DRAWBRIDGE_DIDCOMM_READ_GLOBAL", "read-global", "3000", plain, number(&c.ReadGlobal, 1, maxRequests),
				"maximum number of requests from all sources per rate limit window, not counting deposits"},
			{"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES", "deposit-per-source-bytes", "16mb", plain, size(&c.DepositPerSource, 1, maxBytes),
				"maximum size of one source's deposits per rate limit window; an envelope counts once, but at least 512 bytes for each recipient"},
			{"ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES", "deposit-global-bytes", "64mb", plain, size(&c.DepositGlobal, 1, maxBytes),
				"maximum size of all deposits per rate limit window"},
			{"HOLDMAIL_MAX_SOURCES", "max-sources", "20000", plain, number(&c.MaxSources, 1, 10_000_000),
				"how many sources the relay tracks in its memory; further sources are limited only by the budgets for all sources"},
			{"HOLDMAIL_IPV6_PREFIX", "ipv6-prefix", "64", plain, number(&c.IPv6Bits, 48, 128),
				"length of the IPv6 prefix that counts as one source, so that a new address brings no new budget; a /48 has at most four budgets"},
		}},
		{"Webhooks", "A delivery is one webhook request that waits for your home computer. These limits apply to each home computer separately. They keep senders from filling the disk, flooding that computer, or crowding out its other hooks.", "webhooks.md", []setting{
			{"HOLDMAIL_HOOK_MAX_BODY", "hook-max-body", "1mb", plain, size(&c.Webhook.MaxBody, 1, 1<<28),
				"maximum size of a webhook delivery's body"},
			{"HOLDMAIL_HOOK_MAX_DELIVERIES", "hook-max-deliveries", "2000", plain, number(&c.Webhook.Caps.Deliveries, 1, maxMessages),
				"maximum number of stored webhook deliveries"},
			{"HOLDMAIL_HOOK_MAX_BYTES", "hook-max-bytes", "32mb", plain, size(&c.Webhook.Caps.Bytes, 1, maxBytes),
				"maximum size of all stored webhook deliveries, after encryption"},
			{"HOLDMAIL_HOOK_ADDRESS_DELIVERIES", "hook-address-deliveries", "500", plain, number(&c.Webhook.Caps.HookDeliveries, 1, maxMessages),
				"maximum number of stored deliveries of one hook"},
			{"HOLDMAIL_HOOK_ADDRESS_BYTES", "hook-address-bytes", "", plain, size(&c.Webhook.Caps.HookBytes, 1, maxBytes),
				"maximum size of one hook's stored deliveries, after encryption; the default is a quarter of the limit for all hooks"},
			{"HOLDMAIL_HOOK_TTL", "hook-ttl", "7d", plain, lifetime(&c.Webhook.TTL, time.Second),
				"how long the relay keeps a webhook delivery; for more than a week, also raise HOLDMAIL_PULL_MAX_AGE on the home computer"},
			{"HOLDMAIL_HOOK_MAX_LIVE", "hook-max-live", "64", plain, number(&c.Webhook.MaxLive, 0, 100_000),
				"how many webhook senders may wait for the home computer's answer; others get an empty answer at once"},
			{"HOLDMAIL_HOOK_RATE_PER_ADDRESS", "hook-rate-per-address", "240", plain, number(&c.Webhook.RatePerHook, 1, maxRequests),
				"maximum number of deliveries per minute to one hook; that many may also arrive at once"},
			{"HOLDMAIL_HOOK_RATE", "hook-rate", "1200", plain, number(&c.Webhook.Rate, 1, maxRequests),
				"maximum number of deliveries per minute to all hooks; that many may also arrive at once"},
		}},
		{"OpenPayload", "These are only for OpenPayload, another system for encrypted messages.", "openpayload.md", []setting{
			{"HOLDMAIL_OPENPAYLOAD", "openpayload", "off", plain, onOff(&c.OpenPayload.On),
				"whether the relay serves OpenPayload"},
			{"HOLDMAIL_OPENPAYLOAD_LIVE", "openpayload-live", "off", plain, oneOf(&c.OpenPayload.Live, "off", "token", "open"),
				"who may receive messages by WebSocket: token means clients with a token, and open means anybody who knows the DID"},
			{"HOLDMAIL_OPENPAYLOAD_LIVE_COPY", "openpayload-live-copy", "on", plain, onOff(&c.OpenPayload.LiveCopy),
				"whether a message received by WebSocket stays in the cache until it is acknowledged"},
			{"HOLDMAIL_OPENPAYLOAD_MAX_BYTES", "openpayload-max-bytes", "256mb", plain, size(&c.OpenPayload.MaxBytes, 1<<20, maxBytes),
				"maximum size of all OpenPayload messages, which do not count as mail; one recipient may use half, incomplete sets of chunks half, and one network a quarter"},
			{"HOLDMAIL_OPENPAYLOAD_MAX_DIDS", "openpayload-max-dids", "1000", plain, number(&c.OpenPayload.MaxDIDs, 1, maxMessages),
				"maximum number of DIDs in the directory; one network may register a sixteenth"},
			{"HOLDMAIL_OPENPAYLOAD_TTL", "openpayload-ttl", "2d", plain, lifetime(&c.OpenPayload.TTL, time.Second),
				"longest time until an OpenPayload message expires"},
			{"HOLDMAIL_OPENPAYLOAD_STAGING_WINDOW", "openpayload-staging-window", "1h", plain, duration(&c.OpenPayload.Window, time.Second, century),
				"time in which all chunks of a set must arrive"},
			{"HOLDMAIL_OPENPAYLOAD_CALLS", "openpayload-calls", "1200", plain, number(&c.OpenPayload.Calls, 1, maxRequests),
				"maximum number of calls to the cache and the directory from one source per rate limit window; all sources get four times that"},
			{"HOLDMAIL_OPENPAYLOAD_SEND_BYTES", "openpayload-send-bytes", "128mb", plain, size(&c.OpenPayload.SendBytes, 1<<20, maxBytes),
				"maximum size of one source's OpenPayload messages per rate limit window, including copies for other relays; all sources get four times that"},
			{"HOLDMAIL_OPENPAYLOAD_DNS", "openpayload-dns", "", plain, dnsServer(&c.OpenPayload.DNS),
				"DNS server for the TXT records of personas; the default is the system's resolver"},
		}},
		{"Status", "These say who can see how the relay is doing, and where.", "status.md", []setting{
			{"HOLDMAIL_CONTROL", "control", autoListen, absolutePath, controlSocket(&c.ControlSocket),
				"Unix socket through which commands such as holdmail status reach the relay; auto is control.sock in $RUNTIME_DIRECTORY, else in the data folder"},
			{"HOLDMAIL_CONTROL_GROUP", "control-group", "", plain, groupName(&c.ControlGroup),
				"group that may run holdmail status and page; the relay must be a member"},
			{"HOLDMAIL_PAGE", "page", "127.0.0.1:4238", absolutePath, localListen(&c.Page),
				"address of the status page that holdmail page opens; it must be on this machine"},
			{"HOLDMAIL_PAGE_HOST_PORT", "page-host-port", "", plain, number(&c.PageHostPort, 1, math.MaxUint16),
				"in a container, the port on the host's loopback that is published for the status page; the page then listens on the container's own network"},
			{"HOLDMAIL_METRICS", "metrics", "", plain, addressPort(&c.Metrics),
				"address at which Prometheus can read the relay's metrics, as can anybody else who can connect to it"},
		}},
		{"Log", "The log goes to standard error.", "", []setting{
			{"HOLDMAIL_LOG_LEVEL", "log-level", "info", plain, level(&c.LogLevel),
				"lowest level to log"},
			{"HOLDMAIL_LOG_FORMAT", "log-format", "auto", plain, oneOf(&c.LogFormat, "auto", "text", "json"),
				"format of the log; auto is text, without the time if systemd's journal adds it"},
		}},
	}
}

// settings returns the settings of all groups. Their parsers write to c.
func settings(c *Config) []setting {
	var parts [][]setting
	for _, g := range groups(c) {
		parts = append(parts, g.settings)
	}
	return slices.Concat(parts...)
}

// named returns both names of the setting with the given variable.
func named(env string) string {
	s, known := find(env)
	if !known {
		panic("config: no setting " + env)
	}
	return s.String()
}
