// Package pagecmd is holdmail hook page, which shows the log of deliveries in a browser, and replays one with a click.
//
// It decides what the browser gets: senders' text without secrets, and bodies in parts. It leaves it to package localpage
// who may call, and to package replay how a delivery is handed over.
package pagecmd

import (
	"context"
	"log/slog"
	"net"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/ownpage"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

// Page serves the page. It has the flags of hook replay, so that both use the same hooks and targets.
type Page struct{ deliverylog.Flags }

// Run prints a link, and serves the page until ctx ends.
func (p Page) Run(ctx context.Context) error {
	ctx, stop := cli.UntilHangup(ctx)
	defer stop()
	s, err := newServer(ctx, p.Flags)
	if err != nil {
		return err
	}
	l, err := ownpage.Launch(ctx, s.page, 0)
	if err != nil {
		return err
	}
	s.serve(l)
	return nil
}

// serve answers the browser until the server's context ends. Then it waits for the replays, which record their results.
func (s *server) serve(l net.Listener) {
	localserver.Serve(s.ctx, l, s.handler(), slog.Default())
	s.replaying.Lock()
	defer s.replaying.Unlock()
	s.relay.wait()
	s.checks.wait()
}
