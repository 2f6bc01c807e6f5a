package inboxcmd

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
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

func TestMailIsWatchedForOnlyWhileAPageIsVisible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fetches{sightings: make(chan struct{}, 1), notices: new(notices)}
		var begun, ended atomic.Int32
		go f.watchWhileSeen(t.Context(), func(ctx context.Context, _ func(error)) {
			begun.Add(1)
			<-ctx.Done()
			ended.Add(1)
		})
		watches := func() string { return fmt.Sprint(begun.Load(), ended.Load(), f.current().Pending) }
		time.Sleep(time.Hour)
		want(t, "before a page", watches(), "0 0 0")
		for range 10 {
			f.see()
			time.Sleep(maxUnseen / 2)
		}
		want(t, "visible", watches(), "1 0 1")
		time.Sleep(maxUnseen)
		want(t, "hidden", watches(), "1 1 0")
	})
}

func TestFailedFetchesShareAWarningThatAGoodOneEnds(t *testing.T) {
	f := fetches{notices: new(notices)}
	fail := func(text string) { f.finish(t.Context(), cli.Temporary(errors.New(text)), false) }
	fail("refused")
	fail("reset")
	want(t, "after two failures", len(f.notices.all()), 1)
	f.notices.dismiss(f.notices.all()[0].ID)
	fail("refused")
	want(t, "after Dismiss", len(f.notices.all()), 0)
	f.rearm()
	fail("refused")
	want(t, "after the button", len(f.notices.all()), 1)
	f.finish(t.Context(), nil, false)
	want(t, "after a good fetch", len(f.notices.all()), 0)
}

func TestAWarningStandsOnceAndGoesWithItsCause(t *testing.T) {
	var n notices
	holds := true
	notify := notice.Func(n.take).While("cause", func() bool { return holds })
	notify.Tell("in these words")
	notify.Warn("in other words")
	want(t, "notices", len(n.all()), 1)
	n.dismiss(n.all()[0].ID)
	notify.Warn("again")
	want(t, "after Dismiss", len(n.all()), 0)
	holds = false
	n.all()
	holds = true
	notify.Warn("anew")
	want(t, "when the cause returns", len(n.all()), 1)
	holds = false
	want(t, "without the cause", len(n.all()), 0)
}

func TestTheNewestEventOfACauseReplacesTheEarlierOnes(t *testing.T) {
	var n notices
	notify := notice.Func(n.take).While("refusals", nil)
	notify.Warn("1 refused")
	notify.Warn("4 refused")
	want(t, "notices", len(n.all()), 1)
	want(t, "text", n.all()[0].Text, "4 refused")
}

func TestARelayThatHangsHasAWarningWithinHalfAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		relay, err := client.New("http://relay.test")
		must(t, err)
		relay.HTTP.Transport = transportFunc(func(r *http.Request) (*http.Response, error) {
			if hangs.Load() {
				<-r.Context().Done()
			}
			return nil, errors.New("a failure that a fetch reports")
		})
		f := fetches{notices: new(notices)}
		go f.probe(t.Context(), relay.URL(), func(context.Context, string) (*client.Client, error) { return relay, nil })
		warningsAfter := func(isHanging bool) int {
			synctest.Wait()
			hangs.Store(isHanging)
			time.Sleep(29 * time.Second)
			return len(f.notices.all())
		}
		want(t, "while it hangs", warningsAfter(true), 1)
		want(t, "later", warningsAfter(true), 1)
		want(t, "once it responds", warningsAfter(false), 0)
	})
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }
