package client_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// mute is a relay that sends the header of an answer, or nothing, and then hangs.
type mute struct{ head bool }

func (m mute) RoundTrip(r *http.Request) (*http.Response, error) {
	if m.head {
		return &http.Response{StatusCode: http.StatusOK, Body: silentBody{r.Context()}}, nil
	}
	<-r.Context().Done()
	return nil, context.Cause(r.Context())
}

// silentBody is a body that blocks until the call is canceled.
type silentBody struct{ ctx context.Context }

func (b silentBody) Read([]byte) (int, error) {
	<-b.ctx.Done()
	return 0, context.Cause(b.ctx)
}

func (b silentBody) Close() error { return nil }

func TestCallEndsWhenTheRelayIsSilent(t *testing.T) {
	for _, head := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newClient(t, "http://relay.example")
			c.HTTP.Transport = mute{head}
			c.IdleTimeout = 20 * time.Second
			const wait = 30 * time.Second
			start := time.Now()
			err := c.Receive(t.Context(), client.Proof{}, wait, nil)
			want := c.IdleTimeout + wait
			if head {
				want = c.IdleTimeout // the relay stops waiting for mail when its answer begins
			}
			if took := time.Since(start); !client.Temporary(err) || took != want || !strings.Contains(err.Error(), "nothing was sent or received") {
				t.Errorf("head %v: %v after %v, want an outage after %v", head, err, took, want)
			}
		})
	}
}

func TestCanceledCallIsNotAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, "http://relay.example")
		c.HTTP.Transport = mute{}
		stopped := errors.New("stopped")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, stopped)
		defer cancel()
		if err := c.Health(ctx); !errors.Is(err, stopped) || client.Temporary(err) {
			t.Errorf("Health: %v, want the caller's reason", err)
		}
	})
}

func TestARefusalEndsAnUpload(t *testing.T) {
	for _, size := range []int64{-1, 1 << 30} {
		c := newClient(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.ContentLength != size {
				t.Errorf("Content-Length is %d, want %d", r.ContentLength, size)
			}
			if expect := r.Header.Get("Expect"); expect != "" {
				t.Errorf("the request has Expect: %s, which Archon's gateway answers with a 502", expect)
			}
			w.Header().Set("Connection", "close")
			w.WriteHeader(http.StatusTooManyRequests)
		}))
		body := &endless{}
		_, err := c.DepositFrom(t.Context(), io.LimitReader(body, 1<<30), size, client.Labels{})
		if refused, _ := errors.AsType[*client.Error](err); refused == nil || refused.Status != http.StatusTooManyRequests {
			t.Errorf("DepositFrom: %v, want the relay's 429", err)
		}
		if read := body.read.Load(); read > 64<<20 { // the kernel buffers some megabytes
			t.Errorf("%d bytes were read, although the relay rejected the deposit", read)
		}
	}
}

// endless is an endless body that counts the bytes read from it.
type endless struct{ read atomic.Int64 }

func (e *endless) Read(p []byte) (int, error) {
	e.read.Add(int64(len(p)))
	return len(p), nil
}

func TestRedirectIsNotFollowed(t *testing.T) {
	other := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the proof was sent to another host") })
	c := newClient(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, other, http.StatusTemporaryRedirect)
	}))
	_, err := c.FetchWith(t.Context(), client.Proof{})
	if refused, _ := errors.AsType[*client.Error](err); refused == nil || refused.Status != http.StatusTemporaryRedirect {
		t.Errorf("FetchWith: %v, want the 307", err)
	}
}

func TestTemporary(t *testing.T) {
	for status, want := range map[int]bool{400: false, 401: false, 404: false, 408: true, 413: false, 429: true, 500: true, 502: true, 503: true} {
		if got := client.Temporary(&client.Error{Status: status}); got != want {
			t.Errorf("Temporary of %d = %v, want %v", status, got, want)
		}
	}
	if client.Temporary(nil) || client.Temporary(errors.New("disk full")) {
		t.Error("an error that is not from a call is temporary")
	}
	if err := newClient(t, "http://"+porttest.Closed(t)).Health(t.Context()); !client.Temporary(err) {
		t.Errorf("connection refused: %v is not temporary", err)
	}
}

// oneChunk is a relay whose answer comes at 4 KiB a second. Like a chunk of HTTP, it fills the buffer of each read.
type oneChunk struct{ io.Reader }

func (c oneChunk) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(slowBody{r.Context(), c.Reader})}, nil
}

type slowBody struct {
	ctx context.Context
	io.Reader
}

func (b slowBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	time.Sleep(time.Duration(n) * time.Second / (4 << 10))
	return n, cmp.Or(context.Cause(b.ctx), err)
}

func TestALargeMessageArrivesOnASlowLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, "http://relay.example")
		c.HTTP.Transport = oneChunk{strings.NewReader(`{"messages":[{"id":"a","message":"` + strings.Repeat("m", 2<<20) + `"}]}`)}
		if _, err := c.FetchWith(t.Context(), client.Proof{}); err != nil {
			t.Errorf("FetchWith: %v, want the message", err)
		}
	})
}

// meter counts the bytes of a transfer, and passes them on at its end.
type meter struct {
	bytes atomic.Int64
	end   func(bytes int64)
}

func (m *meter) Write(p []byte) (int, error) { m.bytes.Add(int64(len(p))); return len(p), nil }
func (m *meter) Close() error                { m.end(m.bytes.Load()); return nil }

func TestOnlyTransfersOfMailAreReported(t *testing.T) {
	response := `{"challenge":"` + strings.Repeat("c", 43) + `","ids":["a"],"messages":[]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, response)
	}))
	defer server.Close()
	relay, err := client.New(server.URL)
	owner, errOwner := identity.New()
	if err != nil || errOwner != nil {
		t.Fatal(err, errOwner)
	}
	var got []string
	ctx := client.WithProgress(t.Context(), func(upload bool, size int64) io.WriteCloser {
		if !upload {
			size = int64(len(response))
		}
		return &meter{end: func(bytes int64) { got = append(got, fmt.Sprintf("upload %t, %d left", upload, size-bytes)) }}
	})
	relay.Post(ctx, []byte("{}"))
	relay.Deposit(ctx, []byte("{}"))
	relay.Deliver(ctx, owner, server.URL, []byte("{}"))
	relay.Fetch(ctx, owner)
	relay.Remove(ctx, owner, nil)
	if want := append(slices.Repeat([]string{"upload true, 0 left"}, 3), "upload false, 0 left"); !slices.Equal(got, want) {
		t.Errorf("reported %q, want %q", got, want)
	}
}
