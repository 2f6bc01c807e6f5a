package control

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
)

// noticeTime is how long the relay may take to notice that a client has gone.
const noticeTime = time.Second

var errBusy = errors.New("another backup is running, or a check")

// turn lets one backup or check run at a time, so that clients cannot fill the disk.
type turn struct {
	taken chan struct{} // has an element while a call has the turn

	mu   sync.Mutex      // guards gone
	gone <-chan struct{} // is closed when the client that took the turn last has gone
}

func newTurn() *turn { return &turn{taken: make(chan struct{}, 1)} }

// alone returns a handler that runs h in its turn, with no limit on its time, or else refuses the call.
func (t *turn) alone(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		conn := http.NewResponseController(w)
		_ = conn.SetReadDeadline(time.Time{}) // otherwise the request ends with its ReadTimeout
		err := t.take(r.Context())
		_ = conn.SetWriteDeadline(time.Now().Add(localserver.AnswerTimeout))
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		defer func() { <-t.taken }()
		h(w, r)
	}
}

// take takes the turn, unless another client uses it. It waits for a call whose client has gone, because the relay
// removes its copy only then, which takes seconds on a slow disk.
func (t *turn) take(ctx context.Context) error {
	for range localserver.AnswerTimeout / noticeTime {
		select {
		case t.taken <- struct{}{}:
			t.mu.Lock()
			defer t.mu.Unlock()
			t.gone = ctx.Done()
			return nil
		case <-ctx.Done():
			return errBusy
		case <-time.After(noticeTime):
			if !t.isEnding() {
				return errBusy
			}
		}
	}
	return errBusy
}

// isEnding reports whether the client that has the turn has gone.
func (t *turn) isEnding() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	select {
	case <-t.gone:
		return true
	default:
		return false
	}
}
