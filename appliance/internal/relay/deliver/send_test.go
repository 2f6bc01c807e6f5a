package deliver_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
)

const (
	below  = "https://relay.example/didcomm/api/v1/messages"
	itself = "https://relay.example/didcomm"
)

// wantPosts delivers an envelope, and checks where it is posted.
func wantPosts(t *testing.T, deliver func() error, c *courier, ok bool, want ...string) {
	t.Helper()
	c.sent = nil
	err := deliver()
	for i, line := range c.sent {
		c.sent[i], _, _ = strings.Cut(line, " ")
	}
	if (err == nil) != ok || !slices.Equal(c.sent, want) {
		t.Errorf("posted to %q, %v; want %q, success %v", c.sent, err, want, ok)
	}
}

func TestARelayThatTakesEnvelopesAtItsEndpointIsRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _, c := newService(1)
		deliver := func() error {
			_, err := s.Deliver(t.Context(), "https://relay.example/didcomm", []byte("sealed"))
			return err
		}
		wantPosts(t, deliver, c, true, below)
		c.path, c.status, c.answer = "", 202, ""
		wantPosts(t, deliver, c, true, below, itself)
		wantPosts(t, deliver, c, true, itself)
		time.Sleep(time.Hour)
		wantPosts(t, deliver, c, true, below, itself)
		c.path, c.answer = "/api/v1/messages", `{"ids":[]}` // the owner has replaced the relay
		wantPosts(t, deliver, c, true, itself, below)
		wantPosts(t, deliver, c, true, below)
	})
}

func TestAnEmpty200IsNotADelivery(t *testing.T) {
	s, _, c := newService(1)
	deliver := func() error {
		_, err := s.Deliver(t.Context(), "https://relay.example/didcomm", []byte("sealed"))
		return err
	}
	c.answer = ""
	wantPosts(t, deliver, c, false, below)
	c.path = ""
	wantPosts(t, deliver, c, false, below, itself)
	c.status = 202
	wantPosts(t, deliver, c, true, below, itself)
	c.status = 200
	wantPosts(t, deliver, c, false, itself)
	wantPosts(t, deliver, c, false, below, itself) // the relay has changed
}

func TestFewRelaysAreRemembered(t *testing.T) {
	s, _, c := newService(1)
	c.path, c.status = "", 202
	for i := range 1500 {
		if _, err := s.Deliver(t.Context(), "https://relay.example/"+strings.Repeat("a", i), []byte("sealed")); err != nil {
			t.Fatal(err)
		}
	}
	c.sent = nil
	for i := range 1500 {
		_, _ = s.Deliver(t.Context(), "https://relay.example/"+strings.Repeat("a", i), []byte("sealed"))
	}
	if len(c.sent) < 2000 {
		t.Errorf("%d posts for 1500 relays, want two for each relay that was forgotten", len(c.sent))
	}
}

// chooser is a courier at a public address, whose endpoint answers like Veramo.
type chooser struct{ courier }

func (c *chooser) Send(ctx context.Context, to safehttp.Endpoint, m safehttp.Message) error {
	if m.Choose == nil {
		return c.courier.Send(ctx, to, m)
	}
	return m.Choose(func(path posting.Path) posting.Answer {
		if string(path) != c.path {
			return posting.Answer{Status: 404, Err: &safehttp.Failure{Party: safehttp.Relay, Status: 404}}
		}
		return posting.Answer{Status: c.status, Body: []byte(c.answer)}
	})
}

func TestAPolicyNeedsMoreEvidenceThanADelivery(t *testing.T) {
	s, _, _ := newService(1)
	s.Courier = &chooser{courier{path: "", status: 200, answer: `{"id":"1"}`}}
	if _, err := s.Deliver(t.Context(), itself, []byte("sealed")); err != nil {
		t.Errorf("Deliver = %v, want success", err)
	}
	to, _ := safehttp.ParseEndpoint(itself)
	if err := s.Send(t.Context(), to, deliver.Stored{Size: 6, Body: strings.NewReader("sealed")}); err == nil {
		t.Error("Send has succeeded, so the copy here would be given up")
	}
}
