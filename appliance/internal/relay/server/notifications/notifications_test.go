package notifications

import (
	"errors"
	"iter"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/monitor/push"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
)

// ownerURLs is a list of owners.
type ownerURLs map[did.ID]string

func (o ownerURLs) URL(mailbox string) string { return o[did.ID(mailbox)] }
func (o ownerURLs) All() iter.Seq[did.ID]     { return maps.Keys(o) }

func open(t *testing.T, owners ownerURLs, way push.Rule) Service {
	t.Helper()
	var c config.Config
	c.Mailboxes.File = "owners"
	n, err := Open(c, owners, "", way, engine.Stores{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestAWarningCountsOnlyIfAURLAcceptsIt(t *testing.T) {
	var calls atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		if r.URL.Path == "/gone" {
			w.WriteHeader(http.StatusGone)
		}
	}))
	defer server.Close()
	n := open(t, ownerURLs{"ann": server.URL, "bob": server.URL + "/gone"}, push.Rule{})
	// A wallet has set the same URL as the list.
	n.All, n.urls = append(n.All, n.All[0]), append(n.urls, ownerURLs{"ann": server.URL}.URL)
	for _, tt := range []struct {
		mailbox  string
		accepted bool
		calls    int64
	}{{"ann", true, 1}, {"bob", false, 1}, {"cat", false, 0}} {
		calls.Store(0)
		if got := n.Warn(t.Context(), tt.mailbox, "mail expires"); got != tt.accepted || calls.Load() != tt.calls {
			t.Errorf("%s: accepted = %v after %d calls, want %v after %d", tt.mailbox, got, calls.Load(), tt.accepted, tt.calls)
		}
	}
}

func TestTheStatusSaysWhetherAServiceIsAtItsLimit(t *testing.T) {
	for code, want := range map[int]bool{http.StatusTooManyRequests: true, http.StatusGone: false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }))
		defer server.Close()
		n := open(t, ownerURLs{"ann": server.URL}, push.Rule{})
		n.Warn(t.Context(), "ann", "mail expires")
		if got := n.Status(); len(got) != 1 || got[0].Failing != 1 || got[0].Limited != want {
			t.Errorf("after a %d, the status is %+v; want one failing URL, and Limited = %t", code, got, want)
		}
	}
}

func TestAURLFailsUntilItWorksOrLeavesTheList(t *testing.T) {
	owners := ownerURLs{"ann": "healed", "bob": "failing", "cat": "new", "dan": "", "eve": "removed"}
	n := open(t, owners, push.Rule{})
	for _, url := range []string{"healed", "failing", "removed"} {
		n.listed.called(url, errors.New("refused"))
	}
	n.listed.called("healed", nil)
	delete(owners, "eve")
	failing, untested := n.Unconfirmed()
	if !slices.Equal(failing, []string{"failing"}) || !slices.Equal(untested, []string{"new"}) {
		t.Errorf("Unconfirmed = %v, %v; want [failing], [new]", failing, untested)
	}
	if got := n.WhoseURLFails(); !slices.Equal(got, []did.ID{"bob"}) {
		t.Errorf("WhoseURLFails = %v, want [bob]", got)
	}
}

func TestAURLThatNeedsAMissingProxyIsReportedBeforeItsFirstCall(t *testing.T) {
	owners := ownerURLs{"ann": "https://push.example/ann"}
	if got := open(t, owners, push.Rule{OnlyTor: true}).Status(); len(got) != 1 || !got[0].NoProxy {
		t.Errorf("behind Tor, Status = %+v, want that the proxy is missing", got)
	}
	if got := open(t, owners, push.Rule{}).Status(); len(got) != 0 {
		t.Errorf("Status = %+v, want nothing", got)
	}
}
