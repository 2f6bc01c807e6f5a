package live

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/coder/websocket"
)

// roundTrip is more than the time in which a device confirms a few envelopes.
const roundTrip = time.Second

var phone = Client{Box: "ann", Key: "ann::phone"}

func TestSessionGetsAWelcomeAndThenEnvelopesInOrder(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		d := w.connect(phone)
		if want := `{"connectionKey":"ann::phone","status":"ok","type":"welcome"}`; strings.TrimSpace(d.welcome) != want {
			t.Errorf("welcome %s, want %s", d.welcome, want)
		}
		large := strings.Repeat("x", 3*frameBytes+1)
		first := w.push("ann", "first")
		second := w.pushFrom("ann", func(context.Context) (io.Reader, error) { return iotest.HalfReader(strings.NewReader(large)), nil })
		time.Sleep(roundTrip)
		w.want(d, "first", large)
		w.wantCalls(first, 1, 1)
		w.wantCalls(second, 1, 1)
	})
}

func TestEnvelopeWithoutAPongHasNoReceipt(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		d := w.connect(phone)
		d.mute.Store(true)
		sent, behind := w.push("ann", "sent"), w.push("ann", "behind")
		time.Sleep(pongTimeout - time.Millisecond)
		w.want(d, "sent")
		w.wantCalls(sent, 0, 0)
		time.Sleep(time.Millisecond)
		w.want(d, ended)
		w.wantCalls(sent, 0, 1)
		w.wantCalls(behind, 0, 1)
	})
}

func TestIdleSessionLastsWhileItAnswersPings(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		d := w.connect(phone)
		time.Sleep(10*pingInterval + roundTrip)
		w.want(d)
		d.mute.Store(true)
		time.Sleep(pingInterval + pongTimeout)
		w.want(d, ended)
	})
}

func TestSessionThatLosesItsRightEnds(t *testing.T) {
	for name, next := range map[string]func(*world){
		"before an envelope": func(w *world) { w.wantCalls(w.push("ann", "secret"), 0, 1) },
		"while it is idle":   func(*world) { time.Sleep(pingInterval + roundTrip) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, func(t *testing.T, w *world) {
				var revoked atomic.Bool
				d := w.connect(Client{Box: "ann", Check: func(context.Context) error {
					if revoked.Load() {
						return io.EOF
					}
					return nil
				}})
				revoked.Store(true)
				next(w)
				w.want(d, ended)
			})
		})
	}
}

func TestEnvelopeThatIsGoneIsSkipped(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		d := w.connect(phone)
		gone := w.pushFrom("ann", func(context.Context) (io.Reader, error) { return nil, io.EOF })
		w.push("ann", "next")
		w.want(d, "next")
		w.wantCalls(gone, 0, 1)
	})
}

func TestPartOfAnEnvelopeIsNeverDelivered(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		d := w.connect(phone)
		broken := w.pushFrom("ann", func(context.Context) (io.Reader, error) {
			return io.MultiReader(strings.NewReader(strings.Repeat("x", 2*frameBytes)), iotest.ErrReader(io.ErrClosedPipe)), nil
		})
		w.want(d, ended)
		w.wantCalls(broken, 0, 1)
	})
}

func TestClientThatSendsDataIsDisconnected(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		d := w.connect(phone)
		_ = d.conn.Write(t.Context(), websocket.MessageText, []byte("hello")) // the hub may hang up first
		w.want(d, ended)
		if w.Has("ann") {
			t.Error("the session remains")
		}
		w.connect(phone) // its place is free
	})
}
