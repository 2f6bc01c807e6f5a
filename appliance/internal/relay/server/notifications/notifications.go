// Package notifications assembles the notifiers of a relay from its settings, and coordinates them with the other
// relays on the same Redis server.
//
// It makes no HTTP calls itself: package notify does.
package notifications

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/monitor/notify"
	"github.com/holdmail/holdmail/appliance/internal/monitor/push"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/addresses"
	"github.com/holdmail/holdmail/appliance/internal/relay/subscription"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage/redis"
)

// Service calls URLs when mail arrives. The URLs in the list of owners and the URLs that clients set have a
// notifier each, so that slow URLs of clients cannot delay the others.
type Service struct {
	notify.All
	Clients *subscription.Service // nil if clients can set no URLs

	urls    []func(mailbox string) string // of each in All
	listed  *listed                       // nil without a file of owners
	way     push.Rule
	peers   *redis.Peers
	changed chan struct{} // has an element if another relay has changed the URLs; nil if there can be none
}

// Owners is the part of the list of owners that Service calls.
type Owners interface {
	URL(mailbox string) string
	All() iter.Seq[did.ID]
}

// Open returns the notifiers that the settings ask for. list may be nil unless the settings name a file of owners.
// ownHost is the host of the relay's public URL, or "".
func Open(c config.Config, list Owners, ownHost string, way push.Rule, s engine.Stores, log *slog.Logger) (Service, error) {
	peers := s.Peers
	n := Service{way: way, peers: peers}
	if peers != nil {
		n.changed = make(chan struct{}, 1)
		peers.Hear(fetchedTopic, func(mailbox []byte) { n.All.Fetched(string(mailbox)) })
	}
	if c.Mailboxes.File != "" {
		n.listed = &listed{owners: list, results: map[string]error{}}
		n.urls = append(n.urls, list.URL)
		n.All = append(n.All, notify.New(notify.Options{
			Of:       status.ListedURLs,
			URL:      list.URL,
			Client:   way.Client("notifications", log),
			Called:   n.listed.called,
			Interval: c.NotifyInterval,
			TakeTurn: turns(c, peers, "list "),
			Log:      log,
			Level:    slog.LevelWarn,
		}))
	}
	if c.MaxNotifyURLs == 0 {
		return n, nil
	}
	clients, err := n.openClients(c, s)
	if err != nil {
		return n, err
	}
	// Strangers choose these URLs, so they reach only public hosts, and their failures are not worth a warning.
	public := safehttp.Rules{Ports: []uint16{443}, Elsewhere: true, OwnHost: ownHost}
	notifier := notify.New(notify.Options{
		Of:             status.ClientURLs,
		MaxSharedPause: 5 * time.Minute,
		URL:            clients.URL,
		Allow:          clients.Allow,
		Client:         way.ForClients(notify.WithoutRedirects(public.Client(10*time.Second)), "notifications to wallets", log),
		Interval:       c.NotifyInterval,
		TakeTurn:       turns(c, peers, "client "),
		Log:            log,
		Level:          slog.LevelDebug,
	})
	clients.Send = notifier.Text
	n.All = append(n.All, notifier)
	n.urls = append(n.urls, clients.URL)
	n.Clients = clients
	return n, nil
}

// fetchedTopic is the topic of the message that a mailbox with a URL has been fetched.
const fetchedTopic = "notify fetched"

// OnFetch returns a function that ends the back-off for a mailbox, also at the other relays on the server.
func (n Service) OnFetch() func(mailbox string) {
	return n.All.OnFetch(n.peers.Tell, fetchedTopic)
}

// Warn posts a text to the URLs of a mailbox, and reports whether one has accepted it. Of several relays on a server that
// try this at the same time, one does.
func (n Service) Warn(ctx context.Context, mailbox, text string) (accepted bool) {
	urls := make([]string, len(n.urls))
	for i, of := range n.urls {
		urls[i] = of(mailbox)
	}
	if cmp.Or(urls...) == "" {
		return false
	}
	if n.peers != nil {
		if wait, done, err := n.peers.TakeTurn(ctx, "warn "+mailbox, 0, time.Minute); wait > 0 || done || err != nil {
			return false
		}
	}
	for i, url := range urls {
		if url != "" && (!accepted || url != urls[0]) && n.All[i].Post(ctx, url, text) == nil {
			accepted = true
		}
	}
	return accepted
}

// turnTaker is the type of notify.Options.TakeTurn.
type turnTaker = func(ctx context.Context, mailbox string, ago time.Duration) (wait time.Duration, done bool, err error)

// turns lets the relays on a server make one call for a mailbox in an interval, for each kind of URL.
func turns(c config.Config, peers *redis.Peers, kind string) turnTaker {
	if peers == nil {
		return nil
	}
	return func(ctx context.Context, mailbox string, ago time.Duration) (time.Duration, bool, error) {
		return peers.TakeTurn(ctx, "notify "+kind+mailbox, ago, c.NotifyInterval)
	}
}

// urlsTopic is the topic of the message that a relay has changed the URLs of clients.
const urlsTopic = "notify urls"

// openClients opens the URLs of clients. Relays on one server share them.
func (n Service) openClients(c config.Config, s engine.Stores) (*subscription.Service, error) {
	peers := s.Peers
	o := subscription.Options{
		URLs: subscription.NewFile(notifyFile(c)), Codes: subscription.NewFile(""), Max: c.MaxNotifyURLs, Name: addresses.OutsideEndpoint(c),
		Changed: func() { peers.Tell(urlsTopic, nil) }, Now: s.Now,
	}
	if peers != nil {
		o.URLs = peers.Document("notify urls")
		o.Codes = peers.Document("notify codes")
		peers.Hear(urlsTopic, func([]byte) {
			select {
			case n.changed <- struct{}{}:
			default: // Run has yet to look at the last one
			}
		})
	}
	return subscription.Open(o)
}

// Run makes the calls until ctx ends.
func (n Service) Run(ctx context.Context) {
	var g sync.WaitGroup
	defer g.Wait()
	g.Go(func() { n.All.Run(ctx) })
	if n.Clients != nil && n.changed != nil {
		g.Go(func() { n.refresh(ctx) })
	}
}

// refresh reads the URLs of clients when another relay has changed them, and every ten seconds, because its
// message may have been lost.
func (n Service) refresh(ctx context.Context) {
	again := time.NewTicker(10 * time.Second)
	defer again.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.changed:
		case <-again.C:
		}
		_ = n.Clients.Refresh(ctx) // the store logs that its server cannot be reached
	}
}

// notifyFile returns the path of the file with the URLs of clients, or "" if the engine keeps no
// files.
func notifyFile(c config.Config) string {
	if !engine.HasDataFolder(c) {
		return ""
	}
	return filepath.Join(c.DataFolder, "notify.json")
}
