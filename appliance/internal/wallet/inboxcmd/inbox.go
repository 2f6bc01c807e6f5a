// Package inboxcmd is holdmail inbox, which shows the owner's mail in a browser.
//
// It decides what the browser gets, and keeps plain text only in memory. It names a message by the id of its envelope,
// because a new one has no number. The rules of proof, order, sending and deleting are in receiving and sending.
package inboxcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"os"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/ownpage"
	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// pollInterval is the time between two calls of Mailbox.Poll.
const pollInterval = 2 * time.Second

// Inbox serves the page.
type Inbox struct {
	Port int `placeholder:"NUMBER" help:"Port on 127.0.0.1, for a tunnel with ssh; the default is another one each time."`
	receiving.FetchFlags
}

// Help is shown below the summary of the command.
func (Inbox) Help() string {
	return `New mail appears while the page is visible, and stays at the relay until you open a message or press "Get new mail".
Only this computer can open the page. For a computer without a screen, here called pi, run this on your laptop, and open
the link that it prints:

    ssh -t -o ExitOnForwardFailure=yes -L 127.0.0.1:4242:127.0.0.1:4242 pi holdmail inbox --port 4242`
}

// Validate returns an error for a flag with a wrong value.
func (i Inbox) Validate() error {
	if i.Port < 0 || i.Port > math.MaxUint16 {
		return errors.New("--port: want a number from 1 to 65535")
	}
	return i.FetchFlags.Validate()
}

// Run prints a link, and serves the page until ctx ends or the identity is replaced.
func (i Inbox) Run(ctx context.Context, version cli.Version) error {
	wallet.CollectFrugally(ctx)
	ctx, stop := cli.UntilHangup(ctx)
	defer stop()
	s, err := newServer(ctx, i.FetchFlags, version)
	if err != nil {
		return err
	}
	defer s.mailbox.Close()
	l, err := ownpage.Launch(ctx, s.page, uint16(i.Port))
	if err != nil {
		return withPortAdvice(err, i.Port)
	}
	return s.serve(ctx, l)
}

// withPortAdvice says what to do about a port that cannot be used. It prints no command, which could lack the owner's host or flags.
func withPortAdvice(err error, port int) error {
	if os.Getenv("SSH_CONNECTION")+os.Getenv("SSH_TTY") != "" {
		if free, ok := freePortAbove(port); ok {
			return fmt.Errorf("%w; an earlier holdmail inbox may still run, as after a lost connection. Port %d is free: "+
				"connect with ssh again, and write it in all three places, twice after -L and once after --port", err, free)
		}
	}
	return fmt.Errorf("%w; choose another --port, or end the program that has this one, such as an earlier holdmail inbox", err)
}

func freePortAbove(port int) (free int, ok bool) {
	for free = port + 1; free <= math.MaxUint16; free++ {
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", free)); err == nil {
			l.Close()
			return free, true
		}
	}
	return 0, false
}

// serve responds to the browser and retries the outbox, until ctx ends or the identity is replaced.
func (s *server) serve(ctx context.Context, l net.Listener) error {
	retrier := sending.NewRetrier(s.writer.CorrespondentFlags)
	retrier.Attended, retrier.Backlogs = true, s.backlogs
	defer retrier.WarnOfWaiting()
	defer s.calls.Lock() // a send must record its result
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	s.ctx = ctx
	if s.flags.Offline {
		retrier.RetryAll(ctx, true)
	} else {
		running.Go(func() { retrier.Follow(ctx) })
		running.Go(func() { s.fetches.run(ctx, s.fetchOnce) })
		running.Go(func() { s.fetches.watchWhileSeen(ctx, s.watch) })
	}
	running.Go(func() { localserver.Serve(ctx, l, s.page.Handler(s.routes()), slog.Default()) })
	for times.Sleep(ctx, pollInterval) == nil {
		if err := s.mailbox.Poll(); err != nil {
			return err
		}
	}
	return nil
}
