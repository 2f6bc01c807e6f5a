package live

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

func (w *world) wantRefusal(c Client, code openpayload.Code) {
	w.t.Helper()
	if _, err := w.dial(c); openpayload.CodeOf(err) != code {
		w.t.Errorf("connecting %s: %v, want the code %s", c.Key, err, code)
	}
}

func TestEnvelopeGoesToAllSessionsOfItsRecipient(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		quick, mute, bob := w.connect(phone), w.connect(Client{Box: "ann", Key: "laptop"}), w.connect(Client{Box: "bob", Key: phone.Key})
		mute.mute.Store(true)
		f := w.push("ann", "hello")
		time.Sleep(roundTrip)
		w.want(quick, "hello")
		w.want(mute, "hello")
		w.want(bob)
		w.wantCalls(f, 1, 0)
		time.Sleep(pongTimeout)
		w.wantCalls(f, 1, 1)
	})
}

func TestRecipientThatHasLeftGetsNothing(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		d := w.connect(phone)
		if !w.Has("ann") || w.Has("bob") {
			t.Errorf("Has is %t for ann and %t for bob, want only ann", w.Has("ann"), w.Has("bob"))
		}
		d.conn.CloseNow()
		synctest.Wait()
		f := w.push("ann", "hello")
		if f.queued || w.Has("ann") || len(w.sessions)+len(w.usage) != 0 {
			t.Errorf("Push = %t with the sessions %v and the usage %v, want nothing", f.queued, w.sessions, w.usage)
		}
		w.wantCalls(f, 0, 0)
	})
}

func TestNewSessionReplacesOneWithTheSameKey(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		old := w.connect(phone)
		old.mute.Store(true)
		sent, behind := w.push("ann", "sent"), w.push("ann", "behind")
		w.want(old, "sent")

		newer := w.connect(phone)
		w.want(old, ended)
		w.wantCalls(sent, 0, 1)
		w.wantCalls(behind, 0, 1)
		w.push("ann", "later")
		w.want(newer, "later")
	})
}

func TestSessionThatIsFarBehindIsLeftOut(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		slow := w.connect(phone)
		slow.mute.Store(true)
		w.push("ann", "sent")
		w.want(slow, "sent")
		for i := range maxQueued + 1 {
			if got, want := w.push("ann", "behind").queued, i < maxQueued; got != want {
				t.Fatalf("Push = %t with %d envelopes waiting, want %t", got, i, want)
			}
		}
		quick := w.connect(Client{Box: "ann", Key: "laptop"})
		f := w.push("ann", "hello")
		time.Sleep(roundTrip)
		w.want(quick, "hello")
		w.wantCalls(f, 1, 1)
	})
}

func TestSessionsAreLimited(t *testing.T) {
	const all = 20
	for _, tt := range []struct {
		name   string
		most   int
		client func(name string) Client
	}{
		{"of the hub", all, func(name string) Client { return Client{Box: name, Key: name} }},
		{"of a recipient", maxPerBox, func(name string) Client { return Client{Box: "ann", Key: name} }},
		{"of a source", 2, func(name string) Client {
			return Client{Box: name, Key: name, Limits: []quota.Limit{{Name: "source", Max: 2}}}
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inWorld(t, all, func(t *testing.T, w *world) {
				var last *device
				for i := range tt.most {
					last = w.connect(tt.client(fmt.Sprint(i)))
				}
				w.wantRefusal(tt.client("more"), openpayload.RateLimited)
				if tt.most < all {
					w.connect(Client{Box: "bob"})
				}
				last.conn.CloseNow()
				synctest.Wait()
				w.connect(tt.client("more"))
			})
		})
	}
}

func TestCloseEndsAllSessionsAndRefusesNewOnes(t *testing.T) {
	inWorld(t, 2, func(t *testing.T, w *world) {
		d := w.connect(phone)
		d.mute.Store(true)
		w.push("ann", "sent")
		behind := w.push("ann", "behind")
		w.want(d, "sent")
		w.Close()
		if behind.done.Load() != 1 {
			t.Error("Close has returned before the session has given up its envelopes")
		}
		w.want(d, ended)
		w.wantRefusal(phone, openpayload.Unavailable)
	})
}
