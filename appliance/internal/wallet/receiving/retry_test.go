package receiving

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// downNode fails each lookup that the flags allow, after a delay.
type downNode struct {
	directory
	delay time.Duration
	calls atomic.Int32
}

func (n *downNode) party(ctx context.Context, _ did.ID) (did.Party, error) {
	n.calls.Add(1)
	select {
	case <-time.After(n.delay):
	case <-ctx.Done():
	}
	return did.Party{}, temporary{errors.New("the node is down")}
}

// displayWithUnopened returns a display whose inbox has an unopened letter from each of count senders.
func displayWithUnopened(t *testing.T, node *downNode, method string, count int) *display {
	t.Helper()
	in := inbox.Inbox(t.TempDir())
	store := in.Store()
	for i := range count {
		wallettest.WantError(t, store.Save(client.Message{Envelope: fmt.Sprint(i)}), "")
	}
	wallettest.WantError(t, errors.Join(store.Sync(), in.ShowNew(t.Context(), func(e inbox.Entry) error {
		return in.Marks().SetUnopened(e, did.ID(fmt.Sprintf("did:%s:s%d", method, e.Number)))
	})), "")
	var f FetchFlags
	f.Notify = notice.Print
	return &display{marker: &marker{flags: f, inbox: in, rotations: newRotations(t.Context(), f, node)}, screen: plainScreen{}, senders: &lookups{finder: node}}
}

// tryAll makes the round of a read, and returns how long that takes.
func tryAll(t *testing.T, d *display) time.Duration {
	t.Helper()
	start, r := time.Now(), d.startRound(t.Context())
	defer r.close()
	wallettest.WantError(t, r.finish(t.Context(), func() error { return r.show(t.Context()) }), "")
	return time.Since(start)
}

// inBubble runs a test with a fake clock, which begins at the time that new files get.
func inBubble(t *testing.T, test func(*testing.T)) {
	now := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now))
		test(t)
	})
}

func TestARoundCostsLittleForAnyNumberOfLetters(t *testing.T) {
	node := &downNode{}
	d := displayWithUnopened(t, node, "cid", 60)
	tryAll(t, d)
	left, _ := d.inbox.Marks().Unopened()
	if got := node.calls.Load(); got < 1 || got >= maxRoundFailures+maxAtOnce || len(left) != 60 {
		t.Errorf("%d lookups, and %d letters are left; want about %d, and all 60", got, len(left), maxRoundFailures)
	}
}

func TestARoundLooksUpAWebSenderOnlyOnRequest(t *testing.T) {
	node := &downNode{}
	d := displayWithUnopened(t, node, "web", 1)
	tryAll(t, d)
	unasked := node.calls.Load()
	node.flags.LookUp = true
	tryAll(t, d)
	if unasked != 0 || node.calls.Load() != 1 {
		t.Errorf("%d lookups without --look-up and %d in all, want 0 and 1", unasked, node.calls.Load())
	}
}

func TestNoLetterEndsWithoutALastTry(t *testing.T) {
	for method, want := range map[string]int{"cid": 30, "web": 0} {
		inBubble(t, func(t *testing.T) {
			node := &downNode{}
			d := displayWithUnopened(t, node, method, 30)
			time.Sleep(retryFor + time.Hour)
			for range 5 {
				r := d.startRound(t.Context())
				r.senders.wait(t.Context())
				senders := r.senders.asker(0)
				for _, u := range r.messages {
					if _, err := senders.party(u.Sender); !r.keeps(u, err) {
						wallettest.WantError(t, d.inbox.Marks().Remove(u.Entry, inbox.Retry), "")
					}
				}
				r.close()
				if _, said := wallettest.Printed(t, func() error { d.warnOfUnopened(r.failed); return nil }); method == "web" && said != "" {
					t.Errorf("a read without --look-up still says %q", said)
				}
			}
			if left, _ := d.inbox.Marks().Unopened(); int(node.calls.Load()) != want || len(left) != 30-want {
				t.Errorf("did:%s: %d lookups leave %d letters, want %d and %d", method, node.calls.Load(), len(left), want, 30-want)
			}
		})
	}
}

func TestOfflinePutsOffEverySender(t *testing.T) {
	offline := directory{flags: FetchFlags{Offline: true}}
	for _, id := range []did.ID{"did:cid:ann", "did:web:ann.example"} {
		if err := offline.refusal(id); !isTemporary(err) {
			t.Errorf("%s gets %v, want an error that marks its letter", id, err)
		}
	}
}

func TestFewReadsWaitForANodeThatHangs(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const timeout = 10 * time.Second
		d := displayWithUnopened(t, &downNode{delay: timeout}, "cid", 20)
		for _, step := range []struct {
			name  string
			after time.Duration
			shown int
			want  time.Duration
		}{
			{"with new mail", 0, 1, maxMailDelay},
			{"without new mail", 0, 0, timeout},
			{"soon after that", 0, 0, maxMailDelay},
			{"much later, with new mail", time.Hour, 1, timeout},
		} {
			time.Sleep(step.after)
			d.shown = step.shown
			if got := tryAll(t, d); got < step.want || got > 2*step.want {
				t.Errorf("a read %s waits for %v, want %v", step.name, got, step.want)
			}
		}
	})
}

func TestAPassWaitsOnceForManySenders(t *testing.T) {
	for _, delay := range []time.Duration{maxMailDelay / 3, 10 * maxMailDelay} {
		synctest.Test(t, func(t *testing.T) {
			senders := newLookups(t.Context(), &downNode{delay: delay}, maxSenders)
			defer senders.close()
			start, pass := time.Now(), senders.asker(maxMailDelay)
			for i := range 2 * maxSenders {
				pass.party(did.ID(fmt.Sprint("did:cid:s", i)))
			}
			if got := time.Since(start); got != maxMailDelay || len(senders.answers) != maxSenders {
				t.Errorf("waited for %v, and holds %d answers; want %v and %d", got, len(senders.answers), maxMailDelay, maxSenders)
			}
			senders.wait(t.Context())
			if got := time.Since(start); got > maxFailedLookupTime+delay {
				t.Errorf("the lookups end after %v, want at most %v", got, maxFailedLookupTime+delay)
			}
		})
	}
}

func TestFollowTriesLessOftenWithTime(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		node := &downNode{}
		d := displayWithUnopened(t, node, "cid", 1)
		d.senders = newLookups(t.Context(), node, maxSenders)
		d.asker = d.senders.asker(0)
		f := follower{display: d}
		defer f.close()
		passesIn(t, time.Hour, f.isDue, func() error { return f.show(t.Context()) })
		if got := node.calls.Load(); got < 55 || got > 80 {
			t.Errorf("%d lookups in an hour, want about one a minute", got)
		}
	})
}

// webHost answers each request for a document in the same way.
type webHost struct {
	status int
	body   string
}

func (h webHost) Get(_ context.Context, _ safehttp.Endpoint, _ string, accept func([]byte) error) error {
	if h.status != http.StatusOK {
		return &safehttp.Failure{Party: safehttp.Relay, Status: h.status}
	}
	return accept([]byte(h.body))
}

func TestWhichAnswersOfAWebHostLast(t *testing.T) {
	for host, want := range map[webHost]error{
		{404, ""}:                           resolve.ErrNotFound,
		{301, ""}:                           resolve.ErrNotFound,
		{200, `{"id":"did:web:b.example"}`}: resolve.ErrNotFound,
		{200, "<html>"}:                     resolve.ErrUnreachable,
		{302, ""}:                           resolve.ErrUnreachable,
		{503, ""}:                           resolve.ErrUnreachable,
	} {
		if _, err := (resolve.Parties{Web: pageAsOutage{host}}).Party(t.Context(), "did:web:a.example"); !errors.Is(err, want) {
			t.Errorf("after %v, the error is %v, want %v", host, err, want)
		}
	}
}
