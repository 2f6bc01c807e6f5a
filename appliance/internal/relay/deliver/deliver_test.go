package deliver_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

var (
	_ deliver.Mailbox = (*mailbox.Service)(nil)
	_ deliver.Courier = (*safehttp.Courier)(nil)
)

// recorder is a mailbox that records its calls.
type recorder struct {
	stored, checked []string
	labels          []mailbox.Labels // each stored envelope had these labels
	err             error
}

func (m *recorder) Deposit(_ context.Context, packed []byte, labels mailbox.Labels) ([]string, error) {
	m.stored = append(m.stored, string(packed))
	m.labels = append(m.labels, labels)
	return []string{"here"}, m.err
}

func (m *recorder) CheckAndCharge(_ context.Context, packed []byte) error {
	m.checked = append(m.checked, string(packed))
	return m.err
}

// id is a message id as relays use it.
const id = "6f1c2a3e-58a1-4c52-9d0b-6a3f0e0f7b11"

// courier stands for another relay, which takes envelopes at one path below its endpoint, and
// answers 404 at others. It records what it gets. If it holds its deliveries, Send returns only when
// a value is sent to done, or when the context ends.
type courier struct {
	sent   []string
	path   string
	status int
	answer string
	err    error
	hold   bool
	speed  int // progress of each held delivery, in bytes per second
	done   chan struct{}
}

func (c *courier) Send(ctx context.Context, to safehttp.Endpoint, m safehttp.Message) error {
	if !c.hold {
		return c.take(to, m)
	}
	speed := c.speed
	for tick := time.NewTicker(time.Second); ; {
		select {
		case <-tick.C:
			m.Progress(speed)
		case <-c.done:
			return m.Targets[0].Accept(c.status, []byte(c.answer))
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (c *courier) take(to safehttp.Endpoint, m safehttp.Message) error {
	for _, target := range m.Targets {
		c.sent = append(c.sent, to.Below(target.Path).String()+" "+m.MediaType+" "+string(m.Body))
		if target.Path == c.path {
			return cmp.Or(c.err, target.Accept(c.status, []byte(c.answer)))
		}
	}
	return &safehttp.Failure{Party: safehttp.Relay, Status: 404}
}

const memory = 1 << 20

func newService(max int) (*deliver.Service, *recorder, *courier) {
	m, c := &recorder{}, &courier{path: "/api/v1/messages", status: 200, answer: `{"ids":["` + id + `"]}`, done: make(chan struct{})}
	return &deliver.Service{Mailbox: m, Courier: c, Slots: deliver.NewSlots(max, deliver.Memory{Budget: membudget.NewBudget(memory), PerClient: memory / 2, Waiting: quota.Limit{Name: "deliveries", Max: memory}})}, m, c
}

func TestDeliverPostsToTheMessagesPathOfTheEndpoint(t *testing.T) {
	s, m, c := newService(1)
	for range 2 {
		ids, err := s.Deliver(t.Context(), "https://relay.example/didcomm/", []byte("sealed"))
		if err != nil || !slices.Equal(ids, []string{id}) {
			t.Errorf("ids = %q, %v", ids, err)
		}
	}
	want := "https://relay.example/didcomm/api/v1/messages application/didcomm-encrypted+json sealed"
	if !slices.Equal(c.sent, []string{want, want}) || !slices.Equal(m.checked, []string{"sealed", "sealed"}) || m.stored != nil {
		t.Errorf("sent %q, checked %q, stored %q", c.sent, m.checked, m.stored)
	}
}

func TestAnEnvelopeForThisRelayIsStoredDirectly(t *testing.T) {
	s, m, c := newService(1)
	for _, text := range []string{"https://relay.example/didcomm", "http://127.0.0.1:4236"} {
		e, err := safehttp.ParseEndpoint(text)
		if err != nil {
			t.Fatal(err)
		}
		s.OwnEndpoints = append(s.OwnEndpoints, e)
	}
	for _, endpoint := range []string{"https://RELAY.example:443/didcomm/", "http://127.0.0.1:4236/"} {
		if ids, err := s.Deliver(t.Context(), endpoint, []byte("sealed")); err != nil || !slices.Equal(ids, []string{"here"}) {
			t.Errorf("%s: %q, %v", endpoint, ids, err)
		}
	}
	if len(m.stored) != 2 || m.checked != nil || c.sent != nil {
		t.Errorf("stored %q, checked %q, sent %q", m.stored, m.checked, c.sent)
	}
	for _, endpoint := range []string{"https://relay.example", "https://relay.example:8443/didcomm", "https://relay.example/other"} {
		if _, err := s.Deliver(t.Context(), endpoint, []byte("sealed")); err != nil {
			t.Errorf("%s: %v", endpoint, err)
		}
	}
	if len(m.stored) != 2 || len(c.sent) != 3 {
		t.Errorf("stored %q, sent %q; want the envelopes for similar endpoints sent", m.stored, c.sent)
	}
}

func TestAnEnvelopeForAPersonaOfThisRelayIsStoredDirectly(t *testing.T) {
	for path, want := range map[string]*mailbox.Labels{
		"":                       {},
		"/as/work":               {Persona: "work"},
		"/archive":               {Archive: true},
		"/as":                    nil,
		"/as/work/api":           nil,
		"/archives":              nil,
		"-other/archive":         nil,
		"/api/v1/messages/fetch": nil,
	} {
		s, m, c := newService(1)
		for _, text := range []string{"https://relay.example", "https://relay.example/didcomm"} {
			own, err := safehttp.ParseEndpoint(text)
			if err != nil {
				t.Fatal(err)
			}
			s.OwnEndpoints = append(s.OwnEndpoints, own)
		}
		if _, err := s.Deliver(t.Context(), "https://relay.example/didcomm"+path, []byte("sealed")); err != nil {
			t.Errorf("%q: %v", path, err)
		}
		if want == nil && len(c.sent) != 1 || want != nil && !slices.Equal(m.labels, []mailbox.Labels{*want}) {
			t.Errorf("%q: stored with %+v, sent %q", path, m.labels, c.sent)
		}
	}
}

func TestInvalidDeliveriesAreNotSent(t *testing.T) {
	s, m, c := newService(1)
	for _, endpoint := range []string{"http://relay.example", "relay.example", ""} {
		if _, err := s.Deliver(t.Context(), endpoint, []byte("sealed")); !errors.Is(err, safehttp.ErrEndpoint) {
			t.Errorf("%q: %v, want ErrEndpoint", endpoint, err)
		}
	}
	if m.checked != nil {
		t.Errorf("charged %q", m.checked)
	}
	m.err = mailbox.ErrNotEnvelope
	if _, err := s.Deliver(t.Context(), "https://relay.example", []byte("x")); !errors.Is(err, mailbox.ErrNotEnvelope) {
		t.Errorf("%v, want ErrNotEnvelope", err)
	}
	if c.sent != nil {
		t.Errorf("sent %q", c.sent)
	}
}

func TestTheResponseOfTheOtherRelay(t *testing.T) {
	s, _, c := newService(1)
	many := `{"ids":["` + id + strings.Repeat(`","`+id, 5000) + `"]}`
	for answer, want := range map[string][]string{
		`{"ids":[]}`: {}, `{"ids":["` + id + `"],"more":1}`: {id}, many: slices.Repeat([]string{id}, 3000),
		`{"ids":["secret","` + id + `","{` + id + `}","urn:uuid:` + id + `","` + strings.Repeat("5", 36) + `"]}`: {id},
		"": nil, "{}": nil, `{"ids":null}`: nil, "<html>": nil, "[]": nil, `"ids"`: nil, `{"ids":"a"}`: nil, `{"ids":[1]}`: nil, `{"ids":["a"`: nil,
	} {
		c.answer = answer
		ids, err := s.Deliver(t.Context(), "https://relay.example", []byte("sealed"))
		f, failed := errors.AsType[*safehttp.Failure](err)
		if failed != (want == nil) || failed && f.Party != safehttp.Relay || !failed && (ids == nil || !slices.Equal(ids, want)) {
			t.Errorf("%.100q: %.100q, %v; want %.100q", answer, ids, err, want)
		}
	}
	c.err = &safehttp.Failure{Party: safehttp.Host, Message: "away"}
	if _, err := s.Deliver(t.Context(), "https://relay.example", []byte("sealed")); !errors.Is(err, c.err) {
		t.Errorf("error = %v, want the courier's", err)
	}
}
