// Package notify calls a URL when mail arrives, so that its owner's phone can show a
// notification.
//
// A call says only that there is mail, without the recipient and the sender. The HTTP client decides
// which addresses may be called.
package notify

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"time"
)

const (
	maxQueue = 1024 // calls that are due
	maxCalls = 16   // at the same time
	mailText = "You have mail."
)

// Options configure a Notifier.
type Options struct {
	// URL returns the URL to call when mail for a mailbox arrives, or "".
	URL func(mailbox string) string
	// Client makes the calls. It must not follow redirects. A call may take ten seconds, or its Timeout if that is set.
	Client *http.Client
	// Interval is the minimum time between two calls for a mailbox.
	Interval time.Duration
	// MaxSharedPause, if not 0, limits how long the answer of one URL keeps the others at its host waiting. It is for
	// URLs that strangers set.
	MaxSharedPause time.Duration
	// Of says in the figures who has set the URLs.
	Of string
	// Allow, if not nil, is called before each call and may refuse it.
	Allow func(url string) error
	// Called, if not nil, gets the result of each post. An error does not contain the URL.
	Called func(url string, err error)
	// TakeTurn, if not nil, is called before each call that reports mail, which arrived so long ago. Another
	// relay may have to make the call, or may have made it within the interval. TakeTurn returns how long to
	// wait, or done if another relay has called since the mail arrived.
	TakeTurn func(ctx context.Context, mailbox string, ago time.Duration) (wait time.Duration, done bool, err error)
	Log      *slog.Logger
	Level    slog.Level // of the entry for a call that was dropped
}

// Notifier makes the calls. It is safe for concurrent use.
type Notifier struct {
	options Options
	queue   chan call
	hosts   hosts
	figures figures

	mu        sync.Mutex          // guards mailboxes
	mailboxes map[string]*mailbox // with a URL, and mail in the last day
}

// call is one request. Its mailbox is "" if it does not report mail.
type call struct{ mailbox, url, text string }

// New returns a Notifier. Its method Run makes the calls.
func New(o Options) *Notifier {
	return &Notifier{
		options: o, queue: make(chan call, maxQueue), mailboxes: map[string]*mailbox{},
		hosts: hosts{maxShared: cmp.Or(o.MaxSharedPause, maxRetryAfter), paused: map[string]pause{}},
	}
}

// All are several Notifiers, such as for URLs from different places.
type All []*Notifier

// MailArrived calls MailArrived of each.
func (a All) MailArrived(mailboxes []string) {
	for _, n := range a {
		n.MailArrived(mailboxes)
	}
}

// Fetched calls Fetched of each that has a URL for the mailbox, and reports whether any has.
func (a All) Fetched(mailbox string) (hasURL bool) {
	for _, n := range a {
		if n.options.URL(mailbox) != "" {
			n.Fetched(mailbox)
			hasURL = true
		}
	}
	return hasURL
}

// OnFetch returns a function that calls Fetched, and tells other relays under a topic if the mailbox has a URL.
func (a All) OnFetch(tell func(topic string, message []byte), topic string) func(mailbox string) {
	return func(mailbox string) {
		if a.Fetched(mailbox) {
			tell(topic, []byte(mailbox))
		}
	}
}

// Run runs all until ctx ends.
func (a All) Run(ctx context.Context) {
	var g sync.WaitGroup
	for _, n := range a {
		g.Go(func() { n.Run(ctx) })
	}
	g.Wait()
}

// Text sends a text to a URL soon, once. It does not block, and reports whether the queue had
// space.
func (n *Notifier) Text(url, text string) bool { return n.send(call{url: url, text: text}) }

// send queues a call, and reports whether the queue had space.
func (n *Notifier) send(c call) bool {
	select {
	case n.queue <- c:
		return true
	default:
		return false
	}
}

// Run makes the calls until ctx ends. Calls that are still due then are dropped.
func (n *Notifier) Run(ctx context.Context) {
	var g sync.WaitGroup
	defer g.Wait()
	for range maxCalls {
		g.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case c := <-n.queue:
					n.make(ctx, c)
				}
			}
		})
	}
}

// make makes one call.
func (n *Notifier) make(ctx context.Context, c call) {
	if c.mailbox == "" {
		_, err := n.post(ctx, c.url, message{text: c.text})
		n.logDropped(ctx, err)
		return
	}
	if !n.takeTurn(ctx, c.mailbox) {
		return
	}
	url := n.options.URL(c.mailbox) // it may have changed
	if url == "" {
		n.finish(c.mailbox, func(m *mailbox) { n.setFailing(m, false) })
		return
	}
	wait, err := n.post(ctx, url, message{text: mailText})
	n.finish(c.mailbox, func(m *mailbox) { n.record(ctx, m, wait, err) })
}

// record notes the results of post for a mailbox. The caller must hold mu.
func (n *Notifier) record(ctx context.Context, m *mailbox, wait time.Duration, err error) {
	n.figures.count(wait, err)
	if errors.Is(err, errHeld) {
		m.postpone(wait)
		return
	}
	n.setFailing(m, err != nil)
	switch {
	case err == nil:
		m.told(n.options.Interval)
	case wait > 0:
		n.options.Log.Log(ctx, n.options.Level, "notifications are delayed: their service is at its limit", "cause", err, "retry_in", wait)
		m.arrived = time.Now()
		m.postpone(max(wait, n.options.Interval))
	case m.tries+1 < maxTries:
		m.tries++
		m.arrived = time.Now()
		m.postpone(n.options.Interval)
	default:
		m.told(n.options.Interval)
		n.logDropped(ctx, err)
	}
}

func (n *Notifier) logDropped(ctx context.Context, err error) {
	if err != nil {
		n.options.Log.Log(ctx, n.options.Level, "notification dropped: its URL does not accept it", "cause", err)
	}
}
