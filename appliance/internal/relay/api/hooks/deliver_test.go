package hooks

import (
	"context"
	"errors"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
)

// acceptingQueue has every hook, and stores nothing.
type acceptingQueue struct{ Queue }

func (acceptingQueue) Registered(context.Context, storage.Hook) (bool, error) { return true, nil }

func (acceptingQueue) Deliver(context.Context, storage.Hook, []byte) (*hookqueue.PendingAnswer, error) {
	return nil, nil
}

// hookBudget is the budget of one hook. Like a real one, it ignores a charge that is given back
// later than at once.
type hookBudget struct {
	Budgets
	left int
}

func (b *hookBudget) Delivery(*http.Request, storage.Hook) (giveBack func(), err error) {
	b.left--
	taken := time.Now()
	return func() {
		if time.Since(taken) == 0 {
			b.left++
		}
	}, nil
}

// A sender tries again if the relay had no memory for its delivery, and must not be charged
// twice. It is charged for a delivery that it broke off itself.
func TestDeliveryIsNotChargedWhenMemoryIsShort(t *testing.T) {
	const total = 1 << 20
	for _, tt := range []struct {
		name   string
		used   int64         // bytes of the memory, by another request
		freed  time.Duration // when the other request ends
		queue  int           // deliveries that may wait for memory
		body   error         // at the end of the body
		left   int
		status int // 0 if it is stored
	}{
		{"no memory, and too many wait", total / 2, time.Hour, 0, io.EOF, 1, http.StatusServiceUnavailable},
		{"no memory for too long", total / 2, time.Hour, 1, io.EOF, 1, http.StatusServiceUnavailable},
		{"memory after a wait", total / 2, maxMemoryWait / 2, 1, io.EOF, 0, 0},
		{"enough memory", 0, 0, 1, io.EOF, 0, 0},
		{"memory taken by a faster delivery", 0, 0, 1, membudget.ErrPreempted, 1, http.StatusServiceUnavailable},
		{"broken off by the sender", 0, 0, 1, io.ErrUnexpectedEOF, 0, http.StatusBadRequest},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				memory := membudget.NewBudget(total)
				memory.MaxWaiting = tt.queue
				other, own := memory.Open(nil), memory.Open(nil)
				if err := other.Reserve(tt.used); err != nil {
					t.Fatal(err)
				}
				other.Received() // its memory is not taken for others
				time.AfterFunc(tt.freed, other.FreeAll)
				b := &hookBudget{left: 1}
				a := New(Options{Computers: []HomeComputer{{Queue: acceptingQueue{}, Budgets: b}}, MaxBody: total / 8})
				r := httptest.NewRequest(http.MethodPost, "/hooks/a", iotest.ErrReader(tt.body))
				r.SetPathValue("id", "a")
				err := a.deliver(httptest.NewRecorder(), r.WithContext(request.NewContext(t.Context(), &request.Info{Memory: own})))
				answer, refused := errors.AsType[*api.Error](err)
				if refused != (tt.status != 0) || refused && (answer.Status != tt.status || !answer.Close) {
					t.Errorf("deliver = %+v, want %d and a closed connection", err, tt.status)
				}
				if b.left != tt.left {
					t.Errorf("%d deliveries left in the budget, want %d", b.left, tt.left)
				}
			})
		})
	}
}

// forgetfulStore has no hooks, and keeps no delivery. It is also a Sealer.
type forgetfulStore struct{ hookqueue.Store }

func (forgetfulStore) Registered(context.Context) ([]storage.Hook, error) { return nil, nil }
func (forgetfulStore) Reserve() (string, time.Time, error) {
	return "1", time.Now().AddDate(100, 0, 0), nil
}
func (forgetfulStore) Add(context.Context, storage.Delivery) error    { return nil }
func (forgetfulStore) Seal(string, time.Time, []byte) ([]byte, error) { return nil, nil }

func (forgetfulStore) List(context.Context, string) iter.Seq2[storage.StoredDelivery, error] {
	return func(func(storage.StoredDelivery, error) bool) {}
}

// anyHook is a queue that has every hook.
type anyHook struct{ *hookqueue.Service }

func (anyHook) Registered(context.Context, storage.Hook) (bool, error) { return true, nil }

// The sender's time runs from its arrival, also while it waits for memory.
func TestImpatientSenderIsAnsweredInTime(t *testing.T) {
	const weChat = "?signature=a&timestamp=1&nonce=2"
	for _, tt := range []struct {
		header, query string
		conch         bool
		want          time.Duration
	}{
		{"X-Gitea-Delivery", "", false, 4 * time.Second},
		{"X-Github-Delivery", "", false, 10 * time.Second},
		{"Accept", weChat, false, 4 * time.Second},
		{"Accept", weChat, true, 10 * time.Second},
	} {
		header, want := tt.header, tt.want
		synctest.Test(t, func(t *testing.T) {
			q, err := hookqueue.Open(t.Context(), hookqueue.Options{Store: forgetfulStore{}, Sealer: forgetfulStore{}, MaxLive: 1, MaxPolls: 1})
			if err != nil {
				t.Fatal(err)
			}
			defer q.End()
			go q.Next(t.Context(), hookqueue.Poll{Max: 1, Wait: time.Minute})
			memory := membudget.NewBudget(1 << 20)
			memory.MaxWaiting = 1
			other := memory.Open(nil)
			if err := other.Reserve(1 << 19); err != nil {
				t.Fatal(err)
			}
			other.Received()
			time.AfterFunc(time.Second, other.FreeAll)
			a := New(Options{Computers: []HomeComputer{{Queue: anyHook{q}, Budgets: &hookBudget{}}}, MaxBody: 1 << 17})
			if tt.conch { // only its presence counts here
				a.computers[0].Conch = struct{ ConchQueue }{}
			}
			r := httptest.NewRequest(http.MethodPost, "/hooks/a"+tt.query, iotest.ErrReader(io.EOF))
			r.SetPathValue("id", "a")
			r.Header.Set(header, "1")
			began := time.Now()
			err = a.deliver(httptest.NewRecorder(), r.WithContext(request.NewContext(t.Context(), &request.Info{Memory: memory.Open(nil)})))
			if err != nil || time.Since(began) != want {
				t.Errorf("%s: %v after %v, want an answer after %v", header, err, time.Since(began), want)
			}
		})
	}
}
