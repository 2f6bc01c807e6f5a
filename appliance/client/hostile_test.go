package client_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
)

// commands are characters that a terminal obeys, as JSON and as they are.
const (
	commandsJSON = `\u001b]0;hacked\u0007\u009b2J\u202e`
	commands     = "\x1b]0;hacked\a\u009b2J\u202e\x9b"
)

// calls are all calls that a command makes.
func calls(t *testing.T, c *client.Client) map[string]func() ([]string, error) {
	owner, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	return map[string]func() ([]string, error){
		"health":  func() ([]string, error) { return nil, c.Health(t.Context()) },
		"deposit": func() ([]string, error) { return c.Deposit(t.Context(), []byte("{}")) },
		"deliver": func() ([]string, error) { return c.Deliver(t.Context(), owner, "https://other.example", []byte("{}")) },
		"prove":   func() ([]string, error) { _, err := c.Prove(t.Context(), owner); return nil, err },
		"selftest": func() ([]string, error) {
			return nil, c.Selftest(t.Context(), client.SelftestOptions{}, func(client.Step) {})
		},
		"fetch": func() (ids []string, err error) {
			err = c.Receive(t.Context(), client.Proof{}, 0, func(m client.Message) error { ids = append(ids, m.ID); return nil })
			return ids, err
		},
	}
}

func TestTextOfAHostileRelayIsSafeToPrint(t *testing.T) {
	long := strings.Repeat("x", 60<<10)
	for name, answer := range map[string]http.HandlerFunc{
		"an error":           reply(500, `{"error":"`+commandsJSON+`"}`),
		"a long error":       reply(500, `{"error":"`+long+`"}`),
		"an error of binary": reply(500, commands),
		"no JSON":            reply(200, commands),
		"ids":                reply(200, `{"ready":false,"ids":["`+commandsJSON+`"],"messages":[{"id":"`+commandsJSON+`","message":"m"}]}`),
		"long ids":           reply(200, `{"ready":false,"ids":["`+long+`"],"messages":[{"id":"`+long+`","message":"m"}]}`),
		"a path as an id":    reply(200, `{"ready":false,"ids":["../x"],"messages":[{"id":"../x","message":"m"}]}`),
		"its own name":       reply(200, `{"challenge":"`+strings.Repeat("c", 43)+`","audience":"`+commandsJSON+`"}`),
		"a broken header":    raw("HTTP/1.1 200 OK\r\n" + commands + "\r\n\r\n"),
		"a broken status":    raw("HTTP/1.1 " + commands + "\r\n\r\n"),
		"another protocol":   raw(commands + "\r\n\r\n"),
		"a long header":      raw("HTTP/1.1 200 OK\r\nX: " + strings.Repeat("x", 1<<20) + "\r\n\r\n"),
	} {
		t.Run(name, func(t *testing.T) {
			c := newClient(t, serve(t, answer))
			c.Audience = "https://relay.example"
			for call, do := range calls(t, c) {
				ids, err := do()
				if err == nil {
					t.Errorf("%s accepted the answer", call)
				}
				checkPrintable(t, call, err)
				if call == "fetch" && len(ids) > 0 {
					t.Errorf("%s returned %q", call, ids)
				}
			}
		})
	}
}

func checkPrintable(t testing.TB, call string, err error) {
	t.Helper()
	if err != nil && (len(err.Error()) > 1000 || strings.ContainsFunc(err.Error(), func(c rune) bool { return c < ' ' || c > '~' })) {
		t.Errorf("%s: the error has %d bytes, or is not printable: %.300q", call, len(err.Error()), err)
	}
}

// reply returns a handler that sends a status and a body.
func reply(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

// raw returns a handler that sends bytes instead of an answer in HTTP.
func raw(bytes string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			panic(err)
		}
		defer conn.Close()
		io.WriteString(conn, bytes)
	}
}

// A hostile relay may send millions of tiny messages, each of which becomes a file.
func TestOneAnswerHasALimitedNumberOfMessages(t *testing.T) {
	answer := `{"messages":[` + strings.Repeat(`{"id":"a","message":""},`, 100_000) + `{"id":"a","message":""}]}`
	c := newClient(t, serve(t, reply(200, answer)))
	saved := 0
	err := c.Receive(t.Context(), client.Proof{}, 0, func(client.Message) error { saved++; return nil })
	if !errors.Is(err, client.ErrTooMany) || saved != c.MaxMessages {
		t.Errorf("saved %d messages, %v; want %d, ErrTooMany", saved, err, c.MaxMessages)
	}
}

// An answer without messages is held in memory, so it has a lower limit.
func TestShortAnswersAreLimited(t *testing.T) {
	c := newClient(t, serve(t, reply(200, `{"ids":[`+strings.Repeat(`"a",`, 2<<20)+`"a"]}`)))
	if ids, err := c.Deposit(t.Context(), []byte("{}")); err == nil || !strings.Contains(err.Error(), "longer than") {
		t.Errorf("Deposit returned %d ids, %v; want an error", len(ids), err)
	}
}

// trickle is a relay that sends a part of an endless answer every few seconds.
type trickle struct {
	status int
	size   int // bytes at once
	pause  time.Duration
}

func (s trickle) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: s.status, Header: http.Header{}, Body: trickleBody{silentBody{r.Context()}, s}}, nil
}

type trickleBody struct {
	silentBody
	trickle
}

func (b trickleBody) Read(p []byte) (int, error) {
	select {
	case <-time.After(b.pause):
		n := min(len(p), b.size)
		return copy(p, strings.Repeat(" ", n)), nil
	case <-b.ctx.Done():
		return b.silentBody.Read(p)
	}
}

func TestTricklingAnswerIsAborted(t *testing.T) {
	for _, status := range []int{200, 500} {
		synctest.Test(t, func(t *testing.T) {
			c := newClient(t, "http://relay.example")
			c.HTTP.Transport = trickle{status, 1, 3 * time.Second}
			for call, do := range calls(t, c) {
				start := time.Now()
				_, err := do()
				if took := time.Since(start); err == nil || took > c.IdleTimeout {
					t.Errorf("%s with status %d: %v after %v, want an error within %v", call, status, err, took, c.IdleTimeout)
				}
			}
		})
	}
}

// A slow circuit of Tor is several times as fast as this.
func TestSlowHonestAnswerArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, "http://relay.example")
		c.HTTP.Transport = trickle{200, 512, 400 * time.Millisecond}
		start := time.Now()
		_, err := c.Deposit(t.Context(), []byte("{}"))
		if err == nil || !strings.Contains(err.Error(), "longer than") || time.Since(start) < 10*c.IdleTimeout {
			t.Errorf("Deposit: %v after %v, want all that one answer may have", err, time.Since(start))
		}
	})
}
