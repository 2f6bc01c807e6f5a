package subscription_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/subscription"
)

const (
	ann    = did.ID("did:cid:ann")
	target = "https://push.example/up?up=1"
)

// relay is a Service and the codes that it has sent.
type relay struct {
	*subscription.Service
	sent []string // URL and code
}

func open(t testing.TB, file string, max int) *relay {
	t.Helper()
	return openDocuments(t, subscription.NewFile(file), subscription.NewFile(""), max)
}

func openDocuments(t testing.TB, urls, codes subscription.Document, max int) *relay {
	t.Helper()
	return openWithClock(t, urls, codes, max, time.Now)
}

func openWithClock(t testing.TB, urls, codes subscription.Document, max int, now func() time.Time) *relay {
	t.Helper()
	r := &relay{}
	var err error
	r.Service, err = subscription.Open(subscription.Options{URLs: urls, Codes: codes, Max: max, Name: "https://relay.example", Changed: func() {}, Now: now})
	if err != nil {
		t.Fatal(err)
	}
	r.Send = func(url, text string) bool {
		r.sent = append(r.sent, url, text[:8])
		return true
	}
	return r
}

// client returns one of many clients.
func client(n int) source.Source {
	return source.Source{Key: netip.PrefixFrom(netip.AddrFrom4([4]byte{9, 0, byte(n >> 8), byte(n)}), 32)}
}

// subscribe sets and confirms a URL.
func (r *relay) subscribe(owner did.ID, url string, from int) error {
	if _, err := r.Set(context.Background(), owner, url, "", client(from)); err != nil {
		return err
	}
	_, err := r.Set(context.Background(), owner, url, r.sent[len(r.sent)-1], client(from))
	return err
}

func TestAURLCountsOnceItIsConfirmed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "notify.json")
	r := open(t, file, 2)
	if expires, err := r.Set(context.Background(), ann, target, "", client(1)); err != nil || !expires.IsZero() || r.URL(string(ann)) != "" {
		t.Fatalf("without a code: %v, %v, URL %q", expires, err, r.URL(string(ann)))
	}
	if len(r.sent) != 2 || r.sent[0] != target {
		t.Fatalf("sent %q", r.sent)
	}
	code := r.sent[1]
	for _, wrong := range [][3]string{{string(ann), target, "x"}, {"did:cid:eve", target, code}, {string(ann), target + "0", code}} {
		if _, err := r.Set(context.Background(), did.ID(wrong[0]), wrong[1], wrong[2], client(1)); !errors.Is(err, subscription.ErrCode) {
			t.Errorf("%q: %v, want ErrCode", wrong, err)
		}
	}
	if expires, err := r.Set(context.Background(), ann, target, code, client(1)); err != nil || time.Until(expires) < 89*24*time.Hour {
		t.Fatalf("with the code: %v, %v", expires, err)
	}
	if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text), "did:") {
		t.Errorf("the file must exist and name no DID: %s, %v", text, err)
	}
	r = open(t, file, 2)
	if r.URL(string(ann)) != target {
		t.Errorf("after a restart the URL is %q", r.URL(string(ann)))
	}
	if _, err := r.Set(context.Background(), ann, target, "", client(1)); err != nil || len(r.sent) != 0 {
		t.Errorf("setting the same URL again: %v, sent %q; want no new code", err, r.sent)
	}
	if err := r.Remove(context.Background(), ann); err != nil || r.URL(string(ann)) != "" || open(t, file, 2).URL(string(ann)) != "" {
		t.Errorf("Remove: %v, and the URL is still there", err)
	}
	if _, err := r.Set(context.Background(), ann, target, code, client(1)); !errors.Is(err, subscription.ErrCode) {
		t.Errorf("the code again: %v, want ErrCode", err)
	}
}

func TestACodeEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := open(t, "", 2)
		set := func(code string) error {
			_, err := r.Set(context.Background(), ann, target, code, client(1))
			return err
		}
		if err := set(""); err != nil {
			t.Fatal(err)
		}
		for range 5 {
			if err := set("guess"); !errors.Is(err, subscription.ErrCode) {
				t.Fatal(err)
			}
		}
		if err := set(r.sent[1]); !errors.Is(err, subscription.ErrCode) {
			t.Errorf("after five guesses: %v, want ErrCode", err)
		}
		if err := set(""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute)
		if err := set(r.sent[3]); !errors.Is(err, subscription.ErrCode) {
			t.Errorf("after ten minutes: %v, want ErrCode", err)
		}
	})
}

func TestURLsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := open(t, "", 1)
		if err := r.subscribe(ann, target, 1); err != nil {
			t.Fatal(err)
		}
		if err := r.subscribe("did:cid:bob", target, 1); !errors.Is(err, subscription.ErrFull) {
			t.Errorf("above the maximum: %v, want ErrFull", err)
		}
		time.Sleep(80 * 24 * time.Hour)
		if _, err := r.Set(context.Background(), ann, target, "", client(1)); err != nil {
			t.Errorf("renewing: %v", err)
		}
		time.Sleep(80 * 24 * time.Hour)
		if r.URL(string(ann)) != target {
			t.Error("the URL was not renewed")
		}
		time.Sleep(10 * 24 * time.Hour)
		if r.URL(string(ann)) != "" {
			t.Error("the URL did not expire")
		}
		if err := r.subscribe("did:cid:bob", target, 1); err != nil {
			t.Errorf("after an expiry: %v", err)
		}
	})
}

func TestCodesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		count := func(each func(n int) (url string, from source.Source)) (sent int) {
			r := open(t, "", 1000)
			for n := range 400 {
				url, from := each(n)
				_, err := r.Set(context.Background(), did.ID(fmt.Sprint("did:cid:", n)), url, "", from)
				if err != nil && !errors.Is(err, subscription.ErrTooOften) {
					t.Fatal(err)
				}
			}
			return len(r.sent) / 2
		}
		elsewhere := func(n int) string { return fmt.Sprintf("https://%d.example/", n) }
		if got := count(func(n int) (string, source.Source) { return elsewhere(n), client(1) }); got != 10 {
			t.Errorf("one client got %d codes, want 10", got)
		}
		circuit := func(n int) source.Source { return source.Source{Key: client(n).Key, Onion: true} }
		if got := count(func(n int) (string, source.Source) { return elsewhere(n), circuit(n) }); got != 40 {
			t.Errorf("all Tor circuits got %d codes, want 40", got)
		}
		if got := count(func(n int) (string, source.Source) { return elsewhere(n), source.Source{Onion: true} }); got != 10 {
			t.Errorf("Tor without circuits got %d codes, want 10", got)
		}
		if got := count(func(n int) (string, source.Source) { return "https://Victim.example./" + fmt.Sprint(n), client(n) }); got != 60 {
			t.Errorf("one host got %d codes, want 60", got)
		}
		if got := count(func(n int) (string, source.Source) { return elsewhere(n), client(n) }); got != 300 {
			t.Errorf("all hosts got %d codes, want 300", got)
		}
	})
}

func TestURLsThatMayNotBeCalled(t *testing.T) {
	r := open(t, "", 1)
	for _, url := range []string{
		"http://push.example/", "https://push.example:8443/", "https://u:p@push.example/", "https://push.example/#x", "https:///x", "push.example",
		"file:///etc/passwd", "https://push.example/" + strings.Repeat("a", 512), "https://push.example/\n",
	} {
		if _, err := r.Set(context.Background(), ann, url, "", client(1)); !errors.Is(err, subscription.ErrURL) {
			t.Errorf("%q: %v, want ErrURL", url, err)
		}
	}
}

func TestAClockThatJumpsAheadRemovesNoURL(t *testing.T) {
	var ahead time.Duration
	r := openWithClock(t, subscription.NewFile(""), subscription.NewFile(""), 2, func() time.Time { return time.Now().Add(ahead) })
	errAnn := r.subscribe(ann, target, 1)
	ahead = 10 * 365 * 24 * time.Hour
	if err := errors.Join(errAnn, r.subscribe("did:cid:bob", target+"0", 2)); err != nil {
		t.Fatal(err)
	}
	ahead = 0
	if got := r.URL(string(ann)); got != target {
		t.Errorf("after the correction of the clock the URL is %q, want %q", got, target)
	}
}
