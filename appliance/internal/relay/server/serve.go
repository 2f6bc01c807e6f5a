package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/hang"
	"github.com/holdmail/holdmail/appliance/internal/monitor/push"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/appliance/internal/relay/server/garbage"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/systemd"
)

// shutdownTimeout is how long running requests may take to finish. Together with closing the
// store, a stop takes less than ten seconds.
const shutdownTimeout = 8 * time.Second

// firstRequestTime is how long a client that has just connected may take to send its request while the
// relay stops. net/http drops requests that it reads after the start of Shutdown.
const firstRequestTime = 200 * time.Millisecond

// idleTimeout is how long a connection may wait for its next request. Proxies keep theirs for up to two minutes
// (Caddy), and answer a POST with 502 if the relay closes the connection at the moment at which they use it again.
const idleTimeout = 3 * time.Minute

// Serve answers requests until ctx ends. Then it accepts no more, gives running requests up to
// eight seconds to finish, ends the rest, and returns nil. It does the same and returns an error if
// the store has stopped writing and a service manager will start the relay again.
func (a *Appliance) Serve(ctx context.Context) error {
	limitHeap(a.config)
	a.counters.traffic.Begin()
	requests, cancelRequests := context.WithCancel(context.WithoutCancel(ctx))
	defer cancelRequests()
	server := a.server(requests)
	ended := make(chan error, len(a.listeners))
	var g sync.WaitGroup
	defer g.Wait()
	for _, l := range a.listeners {
		g.Go(func() { ended <- server.Serve(l) })
	}
	background, stopBackground := context.WithCancel(ctx)
	defer stopBackground()
	for _, run := range a.background() {
		g.Go(func() { run(background) })
	}

	a.logStart()
	a.notify(systemd.Ready)
	reported := make(chan error, 1)
	g.Go(func() { reported <- a.report(background) })
	var broken error
	select {
	case err := <-ended:
		_ = server.Close() // this stops the other listeners; err already says what is wrong
		return fmt.Errorf("serving: %w", err)
	case broken = <-reported:
	case <-ctx.Done():
	}
	a.log.Info("holdmail is stopping")
	a.notify(systemd.Stopping)
	a.shutdown(server, cancelRequests)
	a.requestLog.Close()
	return broken
}

// background returns what runs beside the requests of clients. Each function returns when its context ends.
func (a *Appliance) background() []func(context.Context) {
	return []func(context.Context){
		a.certificates.Renew,
		a.notifications.Run,
		a.alerts.run,
		a.problems.Run,
		a.dispatch.Run,
		a.stores.Peers.Run,
		a.watchMailboxes,
		a.watchNode,
		a.counters.writes.Run,
		func(ctx context.Context) { a.counters.saveTraffic(ctx, a.log) },
		func(ctx context.Context) { garbage.Return(ctx, a.waiters.Bursts()) },
		garbage.Pace,
		a.control.Serve,
		a.page.Serve,
		a.serveMetrics,
		a.openPayload.run,
		a.keepCompact,
		a.leftBehind.Run,
		a.losses.Run,
	}
}

// watchMailboxes wakes fetches that wait for mail when somebody else has stored some, until ctx ends.
func (a *Appliance) watchMailboxes(ctx context.Context) {
	if a.stores.Peers != nil {
		a.waiters.Watch(ctx, a.stores.Peers)
	}
}

// keepCompact makes the file of the store smaller when it is mostly free.
func (a *Appliance) keepCompact(ctx context.Context) {
	if a.stores.File != nil {
		a.stores.File.KeepCompact(ctx)
	}
}

// server has no fixed timeout for reading or writing, which would end a slow but honest client.
// connlimit ends requests that stall.
func (a *Appliance) server(requests context.Context) *http.Server {
	return &http.Server{
		Handler:           a.handler,
		ReadHeaderTimeout: connlimit.StallTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    connlimit.MaxHeaderBytes,
		HTTP2:             connlimit.HTTP2Limits(),
		ErrorLog:          slog.NewLogLogger(a.log.Handler(), slog.LevelDebug), // net/http logs malformed requests here
		ConnContext:       request.ConnContext,
		ConnState:         connlimit.ConnState,
		BaseContext: func(l net.Listener) context.Context {
			return request.NewContext(requests, &request.Info{Listener: l.(listen.Listener).Source, Refusals: a.counters.refusals, Traffic: a.counters.traffic})
		},
	}
}

// shutdown lets running requests finish, and ends those that do not. Requests that wait for mail,
// for deliveries or for an answer finish at once. Those that wait for another relay end soon
// enough to report it.
func (a *Appliance) shutdown(server *http.Server, cancelRequests context.CancelFunc) {
	a.waiters.Close()
	for _, c := range a.webhooks {
		c.queue.End()
	}
	endForwarding := time.AfterFunc(a.shutdownTimeout*3/4, a.forwarding.Close)
	defer endForwarding.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), a.shutdownTimeout)
	defer cancel()
	handshakes, stopWaiting := context.WithTimeout(ctx, a.shutdownTimeout/8)
	defer stopWaiting()
	a.listeners.StopAccepting(handshakes)
	time.Sleep(firstRequestTime)
	if server.Shutdown(ctx) == nil {
		return
	}
	a.log.Info("ending the requests that are still running")
	cancelRequests()
	if err := server.Close(); err != nil {
		a.log.Debug("closing connections", "cause", err)
	}
}

// logStart logs where the relay can be reached and where mail is kept.
func (a *Appliance) logStart() {
	c := a.config
	a.log.Info("holdmail is ready", "version", c.Version, "address", a.Addr().String(), "endpoint", c.Endpoint())
	a.stores.LogPlace(c, a.log)
	for _, r := range risksOf(c) {
		level := slog.LevelInfo
		if r.Memory || r.Remedy == nameVolume { // an overlay may well be permanent
			level = slog.LevelWarn
		}
		a.log.Log(context.Background(), level, r.Text+": "+r.Remedy)
	}
	if c.Onion.Listen != "" {
		a.log.Info("listening for Tor", "address", c.Onion.Listen, "circuits", c.Onion.Circuits)
	}
	if way := a.ways(a.certificates.Names()).ClosedWay(); way != "" {
		a.log.Warn("refusing mail from the Internet, although the relay has " + way + ": to take it, set HOLDMAIL_PUBLIC_URL, which ends the hiding of the IP address")
	}
	if a.owners != nil {
		a.log.Info("using a list of owners", "owners", a.owners.Len(), "file", c.Mailboxes.File)
	}
	if c.NodeURL != "" {
		a.log.Info("passing the calls of wallets on to an Archon node", "url", c.NodeURL)
	}
	if slices.ContainsFunc(a.notifications.Status(), func(n status.Notifications) bool { return n.NoProxy }) {
		push.WarnOfNoProxy(a.log, "notifications")
	}
	if a.openPayload != nil {
		a.log.Info("answering the calls of OpenPayload", "url", a.openPayload.url(), "live", c.OpenPayload.Live)
	}
	for _, h := range a.webhooks {
		a.log.Info("accepting webhooks for a home computer", "key", h.setup.KeyID(), "url", cmp.Or(hookURL(c), "as each sender calls it"))
	}
}

// notify tells the service manager about a change of state.
func (a *Appliance) notify(state func() error) {
	if err := state(); err != nil {
		a.log.Warn("notifying the service manager failed", "cause", err)
	}
}

// reportInterval is how often the service manager learns how the relay is, unless its watchdog
// wants to know it more often.
const reportInterval = 10 * time.Second

// report tells the service manager what the relay holds, until ctx ends. It feeds the watchdog while
// a removal can be committed, or the store opens its file again after a failed write. Too little space for
// deposits is no reason to restart, and neither is a disk that does not answer: the next start would hang, and post no alert.
//
// If writing has failed again and again and there is a watchdog, report returns an error: a restart may
// help, and the service manager will start the relay again. Otherwise it returns nil, and the store
// tries again after some minutes.
func (a *Appliance) report(ctx context.Context) error {
	if !systemd.Managed() {
		<-ctx.Done()
		return nil
	}
	interval, timeout := reportInterval, systemd.Watchdog()
	if timeout > 0 {
		interval = min(interval, timeout/3)
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		a.notify(func() error { return systemd.Status(a.summary(ctx)) })
		err := a.stores.Figures.CheckWriting(ctx)
		switch {
		case err == nil, errors.Is(err, storage.ErrReopening), errors.Is(err, storage.ErrNotAnswering):
			a.notify(systemd.Alive)
		case timeout > 0 && errors.Is(err, storage.ErrBroken):
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// summary returns what the relay holds, and what is wrong with its store, in one line.
func (a *Appliance) summary(ctx context.Context) string {
	line, answered := hang.Unless(a.stores.Stalled(), func() string {
		held, err := a.stores.Figures.Totals(ctx)
		if err == nil {
			err = a.stores.Mailbox.Ready(ctx)
		}
		caps := a.config.Caps
		return status.Store{
			Messages: held.Messages, MaxMessages: caps.TotalMessages,
			Bytes: held.Bytes, MaxBytes: caps.TotalBytes,
			Problem: text(err),
		}.Summary()
	})
	if !answered {
		return storage.ErrNotAnswering.Error()
	}
	return line
}
