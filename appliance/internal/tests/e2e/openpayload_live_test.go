//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// dialLive connects below a prefix, and returns the status of the answer. After a 101 it has read the welcome.
func (o payloadOwner) dialLive(t *testing.T, r *relay, prefix, device string) (*websocket.Conn, int) {
	t.Helper()
	conn, resp, err := websocket.Dial(t.Context(), r.URL+prefix+"/ws/"+o.DID+"/"+device, nil)
	if resp == nil {
		t.Fatal(err)
	}
	if err == nil {
		t.Cleanup(func() { conn.CloseNow() })
		conn.SetReadLimit(-1)
		if _, _, err := conn.Read(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return conn, resp.StatusCode
}

// listen connects and answers pings. The channel has the envelopes, and is closed with the connection.
func (o payloadOwner) listen(t *testing.T, r *relay, prefix, device string) <-chan string {
	t.Helper()
	conn, status := o.dialLive(t, r, prefix, device)
	if conn == nil {
		t.Fatalf("the connection is refused with %d", status)
	}
	pushed := make(chan string, 16)
	go func() {
		defer close(pushed)
		for {
			_, text, err := conn.Read(t.Context())
			if err != nil {
				return
			}
			pushed <- string(text)
		}
	}()
	return pushed
}

// wantPushed fails the test unless this envelope is the next. "" stands for the end of the connection.
func wantPushed(t *testing.T, pushed <-chan string, want string) {
	t.Helper()
	select {
	case got := <-pushed:
		if got != want {
			t.Fatalf("got %.150q, want %.150q", got, want)
		}
	case <-time.After(time.Minute):
		t.Fatalf("nothing has happened, want %.150q", want)
	}
}

func TestOpenPayloadLiveClientsNeedTheSettingAndAToken(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload)
	ann, bob := withCacheAt(t, r), withCacheAt(t, r)
	tokenOf := func(o payloadOwner) string {
		return "/live/" + strings.TrimSpace(mustRun(t, r.command("openpayload", "token", o.DID)))
	}
	if _, status := ann.dialLive(t, r, "", "phone"); status != http.StatusNotFound {
		t.Errorf("by default the answer is %d, want 404", status)
	}
	r.stop(t)
	r.Env = append(r.Env, "HOLDMAIL_OPENPAYLOAD_LIVE=token")
	r.start(t)
	for _, prefix := range []string{"", tokenOf(bob)} {
		if _, status := ann.dialLive(t, r, prefix, "phone"); status != http.StatusForbidden {
			t.Errorf("with the token %q the answer is %d, want 403", prefix, status)
		}
	}
	token := tokenOf(ann)
	replaced, phone, desk := ann.listen(t, r, token, "phone"), ann.listen(t, r, token, "phone"), ann.listen(t, r, token, "desk")
	wantPushed(t, replaced, "")
	set, _ := ann.chunks(1, 10)
	large, small, late := ann.envelope(2<<20, nil), ann.envelope(1, nil), ann.envelope(1, nil)
	r.mustRelay(t, "chunk_set_delivered", set...)
	r.mustRelay(t, "accepted", bob.envelope(1, nil), large, large, small)
	for _, pushed := range []<-chan string{phone, desk} {
		wantPushed(t, pushed, large)
		wantPushed(t, pushed, small)
	}
	tablet := ann.listen(t, r, tokenOf(ann), "tablet")
	r.mustRelay(t, "accepted", late)
	wantPushed(t, phone, "")
	wantPushed(t, tablet, late)
	ann.cache(r).want(t, set[0], large, small, late)
	r.stop(t)
	wantPushed(t, tablet, "")
}

func TestOpenPayloadLiveClientsWithoutACopy(t *testing.T) {
	t.Parallel()
	relays := startSharing(t, 2, withOpenPayload, "HOLDMAIL_OPENPAYLOAD_LIVE=open", "HOLDMAIL_OPENPAYLOAD_LIVE_COPY=off")
	r := relays[0]
	ann := withCacheAt(t, r)
	pushed, e := ann.listen(t, r, "", "phone"), ann.envelope(1, nil)
	relays[1].mustRelay(t, "accepted", e)
	wantPushed(t, pushed, e)
	ann.cache(r).await(t)

	bob := newPayloadOwner()
	bob.register(t, r, payloadService("Relay", r))
	first, second := bob.envelope(1, nil), bob.envelope(1, nil)
	wantCode(t, r.relayEnvelope(t, first), 422, "no_delivery_route")
	mute, _ := bob.dialLive(t, r, "", "phone")
	go func() {
		mute.Read(t.Context())
		mute.CloseNow() // without the pong
	}()
	wantCode(t, r.relayEnvelope(t, first), 502, "delivery_failed")
	pushed = bob.listen(t, r, "", "phone")
	r.mustRelay(t, "accepted", first, first, second)
	wantPushed(t, pushed, first)
	wantPushed(t, pushed, second)
	r.awaitPayloadBytes(t, 3<<10, 3<<10) // for the ids
}

// await is like want, after waiting for the right number of envelopes.
func (s payloadShelf) await(t testing.TB, envelopes ...string) {
	t.Helper()
	countDown(t, 2*time.Minute, func() (int, string) {
		n := len(s.ids(t))
		return max(len(envelopes)-n, n-len(envelopes)), fmt.Sprintf("the %s has %d envelopes, want %d\n%s", s.name, n, len(envelopes), s.relay.log)
	})
	s.want(t, envelopes...)
}
