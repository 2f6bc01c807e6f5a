// Package server assembles the relay: it opens the store and the listeners, builds the
// APIs on top of them, and starts and stops everything in order.
//
// Its other functions serve the commands of an operator. No code of this package runs for a deposit or a fetch.
package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/monitor/dismissals"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/api/node"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/natloop"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/httpsconfig"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/problems"
	"github.com/holdmail/holdmail/appliance/internal/relay/report/statuspage"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/notifications"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/permissions"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/systemd"
)

// Appliance is a relay with an open store and open listeners.
type Appliance struct {
	config          config.Config
	log             *slog.Logger
	clock           storage.Clock
	requestLog      *api.Log
	connections     int // how many may be open at the same time
	shutdownTimeout time.Duration
	nodeTestPause   time.Duration
	counters        counters
	sockets         *systemd.Sockets
	instance        *problems.Instance
	earlier         *natloop.Domains
	dismissals      *dismissals.List

	stores        engine.Stores
	leftBehind    *engine.LeftBehind
	resolvers     resolvers
	owners        ownerList
	notifications notifications.Service
	certificates  *httpsconfig.Set // nil for plain HTTP
	listeners     listen.Listeners
	sources       *source.Rules
	waiters       *mailbox.Waiters
	forwarding    *deliver.Slots
	dispatch      *dispatch.Service
	losses        *losses.Record
	webhooks      []homeComputer
	openPayload   *openPayload // nil if it is off
	nodeCalls     *node.API    // nil if the relay has no node
	handler       http.Handler
	figures       func(context.Context) status.Snapshot // returns the status without the problems
	files         hang.Latest[fileFigures]
	former        hang.Latest[[]status.LeftBehind]
	problems      *problems.Collector
	alerts        alerts
	page          *statuspage.Server
	metrics       net.Listener    // nil if there are no figures for Prometheus
	control       *control.Server // nil if the operator's socket is off or cannot be opened
}

// New opens the store and then the listeners. The order matters: no request may arrive before the
// challenges of the last run have been restored and erased. Clients can connect when New returns,
// and wait until Serve. The caller must call Close. After a crash New verifies the database, which may take
// minutes; it ends with an error if ctx ends.
//
// If a service manager restarts the relay, clients can connect meanwhile, until New returns an error.
func New(ctx context.Context, c config.Config, log *slog.Logger) (*Appliance, error) {
	return newWithClock(ctx, c, log, clock.System{})
}

// newWithClock is New with the clock by which mail expires, which tests replace.
func newWithClock(ctx context.Context, c config.Config, log *slog.Logger, machine storage.Clock) (*Appliance, error) {
	sockets := systemd.LeftSockets()
	opened, err := engine.OpenWithClock(ctx, c, log, machine)
	if err != nil {
		sockets.Close()
		return nil, permissions.Explain(c, err)
	}
	a := &Appliance{
		config:          c,
		log:             log,
		clock:           machine,
		requestLog:      api.NewLog(log),
		connections:     connections(c, log),
		shutdownTimeout: shutdownTimeout,
		nodeTestPause:   nodeTestPause,
		counters:        newCounters(c, log),
		sockets:         sockets,
		instance:        newInstance(c),
		earlier:         newEarlierDomains(c),
		dismissals:      openDismissals(c, log),
		stores:          opened,
	}
	if err := a.open(); err != nil {
		sockets.Close()
		return nil, errors.Join(permissions.Explain(c, err), a.Close())
	}
	sockets.CloseLeft()
	a.leftBehind = engine.Remember(c, opened, log)
	a.leftBehind.Dismissed = a.dismissals.All
	permissions.Warn(c, log)
	return a, nil
}

// open builds all parts of the relay other than the store, which is open already.
func (a *Appliance) open() (err error) {
	c := a.config
	engine.RemoveUnfinished(c, a.log)
	engine.WarnIfReadable(c, a.log)
	if a.certificates, err = httpsconfig.Open(c, a.log); err != nil {
		return err
	}
	if a.resolvers, err = openResolvers(c); err != nil {
		return err
	}
	if a.owners, err = openOwners(c, a.log); err != nil {
		return err
	}
	if a.notifications, err = notifications.Open(c, a.owners, ownHost(c), wayOut(c), a.stores, a.log); err != nil {
		return fmt.Errorf("reading the URLs for notifications: %w", err)
	}
	if a.webhooks, err = openWebhooks(c, a.stores, a.connections); err != nil {
		return err
	}
	a.sources = &source.Rules{
		Proxies:  c.TrustedProxies,
		Header:   source.Header(c.ForwardingHeader),
		IPv6Bits: c.IPv6Bits,
		Log:      a.log,
	}
	limiter := connlimit.New(a.connections, a.sources.PeerNetwork)
	if a.listeners, err = listen.Open(listenOptions(c, a.certificates.TLSConfig(), a.sockets), limiter); err != nil {
		return err
	}
	// From here on nothing can fail, and each part uses those before it.
	a.waiters = mailbox.NewWaiters(maxWaiters(c, a.connections))
	if a.stores.Peers != nil {
		a.waiters.Share(a.stores.Peers)
	}
	a.forwarding = newSlots(c)
	a.losses = a.newLosses()
	a.openPayload = a.newOpenPayload()
	a.dispatch = a.newDispatch()
	a.handler = a.newHandler()
	if files, read := a.files.Call(hang.ReadLimit, a.readFiles); read { // later calls can fall back on this result
		a.endDismissals(files)
	}
	a.figures = inTurn(a.snapshot)
	a.problems = a.newProblems()
	a.alerts = a.newAlerts()
	a.page = statuspage.New(statuspage.Options{
		Listen: c.Page, HostPort: c.PageHostPort, Group: c.ControlGroup, Installation: c.Installation, Log: a.log,
		Status: a.problems.Status, Hints: a.problems.DismissedAddresses,
	})
	a.metrics = a.openMetrics()
	a.control = a.openControl()
	return nil
}

// newHandler returns what answers all requests.
func (a *Appliance) newHandler() http.Handler {
	budgets := newAdmission(a.config, a.stores.Peers)
	return inOrder(a.newRouter(budgets),
		request.Begin,
		connlimit.TrackRequests,
		request.Identify(a.sources),
		connlimit.LimitBodies(newMemory(a.config, a.connections)),
		connlimit.LimitStreams(connlimit.StallTimeout),
		api.CORS, // this precedes LimitRequests, so that pages can read its refusals
		a.instance.AnswerChecks,
		connlimit.LimitRequests,
		api.IgnoreTrailingSlash,
	)
}

// inOrder returns a handler that passes each request through the steps, in the order given, and
// then to last.
func inOrder(last http.Handler, steps ...func(next http.Handler) http.Handler) http.Handler {
	h := last
	for i := range steps {
		h = steps[len(steps)-1-i](h)
	}
	return h
}

// Addr returns the address of the TCP listener.
func (a *Appliance) Addr() net.Addr { return a.listeners[0].Addr() }

// Close closes the listeners, the resolvers and the store, which keeps its live challenges for the
// next run. Call it once, after Serve.
func (a *Appliance) Close() error {
	if a.metrics != nil {
		_ = a.metrics.Close() // Serve may have done so
	}
	if err := errors.Join(a.control.Close(), a.listeners.Close(), a.certificates.Close(), a.resolvers.Close()); err != nil {
		a.log.Debug("closing the listeners and the resolvers", "cause", err)
	}
	a.closeLosses()
	a.saveDismissals()
	a.leftBehind.Close()
	if err := a.stores.Close(); err != nil {
		return fmt.Errorf("closing the store: %w", err)
	}
	return nil
}

// listenOptions returns where the relay listens. tls is nil for plain HTTP.
func listenOptions(c config.Config, tls *tls.Config, sockets *systemd.Sockets) listen.Options {
	return listen.Options{
		Address:        net.JoinHostPort(c.BindAddress, strconv.Itoa(int(c.Port))),
		TLS:            tls,
		ProxyProtocol:  c.ProxyProtocol,
		TrustedProxies: c.TrustedProxies,
		Unix:           listen.Unix{Path: c.UnixSocket, Mode: c.UnixMode, Source: c.UnixSource},
		Onion:          listen.Onion{Address: c.Onion.Listen, Mode: c.Onion.Mode, Group: c.Onion.Group, Circuits: c.Onion.Circuits},
		Sockets:        sockets,
	}
}

// ownerList is the list of owners, which may change.
type ownerList interface {
	mailbox.Owners
	URL(mailbox string) string
	Len() int
	All() iter.Seq[did.ID]
}

// openOwners opens the list that the settings name. It returns nil if the relay keeps everyone's mail.
func openOwners(c config.Config, log *slog.Logger) (ownerList, error) {
	switch m := c.Mailboxes; {
	case m.File != "":
		file, err := owners.OpenFile(m.File, log)
		if err != nil {
			return nil, fmt.Errorf("reading the list of owners, which holdmail mailbox allow creates: %w", err)
		}
		return file, nil
	case m.Closed():
		return owners.New(m.Owners), nil
	}
	return nil, nil
}
