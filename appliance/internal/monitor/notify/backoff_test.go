package notify_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (p *phone) answer(status int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status = status
}

func TestCallsInADayOfMail(t *testing.T) {
	for _, tt := range []struct {
		name, url string
		status    int
		mailboxes int
		every     time.Duration
		fetched   bool
		min, max  int
	}{
		{"busy", "https://phone/", 200, 1, time.Minute, false, 13, 13},
		{"mail that is slower than the first pauses", "https://phone/", 200, 1, 5 * time.Minute, false, 13, 13},
		{"a broken URL", "https://phone/", 404, 1, time.Minute, false, 39, 39},
		{"fetched", "https://phone/", 200, 1, time.Minute, true, 1440, 1440},
		{"fetched, at ntfy.sh", "https://NTFY.sh/t", 200, 5, time.Minute, true, 200, 240},
		{"with an account there", "https://ntfy.sh/t?auth=x", 200, 1, time.Minute, true, 1440, 1440},
		{"a service at its limit", "https://phone/", 429, 5, time.Minute, true, 24, 5 * 29},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, urls := &phone{status: tt.status}, map[string]string{}
			for i := range tt.mailboxes {
				urls[fmt.Sprint(i)] = tt.url
			}
			n := notifierFor(t, p, urls, 0)
			for range 24 * time.Hour / tt.every {
				for name := range urls {
					n.MailArrived([]string{name})
					synctest.Wait()
					if tt.fetched {
						n.Fetched(name)
					}
				}
				sleep(tt.every)
			}
			if got := len(p.calls); got < tt.min || got > tt.max {
				t.Errorf("%s: %d calls, want %d to %d", tt.name, got, tt.min, tt.max)
			}
		})
	}
}

func TestAFetchOrANewURLEndsTheBackOff(t *testing.T) {
	for _, fetch := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			p, urls := &phone{status: 200}, map[string]string{"ann": "https://phone/ann"}
			n := notifierFor(t, p, urls, 0)
			for range 70 {
				n.MailArrived([]string{"ann"})
				sleep(time.Minute)
			}
			before := len(p.calls)
			if fetch {
				n.Fetched("ann")
				sleep(3 * time.Hour) // the mail that waited needs no call
			} else {
				urls["ann"] = "https://phone/new"
			}
			n.MailArrived([]string{"ann"})
			synctest.Wait()
			if got := p.calls[before:]; !slices.Equal(got, []time.Duration{time.Since(p.start)}) {
				t.Errorf("fetch = %v: calls after %v, want one now", fetch, got)
			}
		})
	}
}

func TestRetryAfterHoldsTheCallsToItsHost(t *testing.T) {
	for maxShared, want := range map[time.Duration][]time.Duration{
		0:               {0, 0, 2 * time.Hour, 2 * time.Hour},
		5 * time.Minute: {0, 0, 5 * time.Minute, 2 * time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &phone{status: 429, header: http.Header{"Retry-After": {"7200"}}}
			n := notifierFor(t, p, map[string]string{"ann": "https://phone/ann", "bob": "https://phone/bob", "eve": "https://other/eve"}, maxShared)
			n.MailArrived([]string{"ann"})
			synctest.Wait()
			p.answer(200)
			n.MailArrived([]string{"bob", "eve"})
			synctest.Wait()
			if s := n.Status(); s.Sent != 1 || s.Failed != 1 || s.Failing != 1 || s.Reason != "the URL answered 429" || !s.Limited || time.Until(*s.HeldUntil) != 2*time.Hour {
				t.Errorf("the figures are %+v", s)
			}
			sleep(3 * time.Hour)
			if s := n.Status(); !slices.Equal(p.calls, want) || s.Sent != 3 || s.Failing != 0 || s.HeldUntil != nil {
				t.Errorf("calls after %v, want %v; the figures are %+v", p.calls, want, s)
			}
		})
	}
}

func TestAMailboxIsForgottenADayAfterItsLastMail(t *testing.T) {
	for _, status := range []int{404, 429} {
		synctest.Test(t, func(t *testing.T) {
			p := &phone{status: status}
			n := notifier(t, p)
			n.MailArrived([]string{"ann"})
			sleep(23 * time.Hour)
			failing := n.Status().Failing
			sleep(3 * time.Hour)
			if got := n.Status().Failing; failing != 1 || got != 0 {
				t.Errorf("status %d: %d mailboxes fail, and later %d; want 1 and 0", status, failing, got)
			}
		})
	}
}

func TestOnlyGotifyGetsJSON(t *testing.T) {
	for url, want := range map[string]string{
		"https://phone/message?token=A1":        `{"message":"You have mail.","priority":5}`,
		"https://phone/gotify/message?token=A1": `{"message":"You have mail.","priority":5}`,
		"https://phone/message":                 "You have mail.",
		"https://phone/UP?token=A1":             "You have mail.",
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &phone{status: 200}
			notifierFor(t, p, map[string]string{"ann": url}, 0).MailArrived([]string{"ann"})
			synctest.Wait()
			if !strings.HasSuffix(p.texts[0], url+" "+want) {
				t.Errorf("the call is %q, want the body %s", p.texts[0], want)
			}
		})
	}
}
