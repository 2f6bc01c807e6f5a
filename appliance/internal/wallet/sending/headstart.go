package sending

import (
	"context"
	"math"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

// quickCut is how long only the first part goes ahead. A kill before the letter is saved leaves the posted parts without a
// message, which is worth the risk only if their encryption takes long.
const quickCut = 2 * time.Second

// headStart posts the first parts of an upload while the others are made and saved. It pauses at the first failure, which
// the upload finds in the flight. The zero value has not begun, and its methods then do nothing.
type headStart struct {
	made  chan outbox.Upload // closed by end
	ended chan struct{}
}

// begin takes the flight until end.
func (h *headStart) begin(ctx context.Context, f *flight, slot *outbox.Slot) {
	made, ended := make(chan outbox.Upload), make(chan struct{})
	h.made, h.ended = made, ended
	go func() {
		defer close(ended)
		var u outbox.Upload
		allowed, late := 1, time.After(quickCut)
		for isOpen := true; isOpen; {
			ahead := u
			ahead.Parts = u.Parts[:min(len(u.Parts), allowed)]
			f.fill(ctx, slot, ahead)
			first := f.firstEnded()
			if first != nil && f.posts[0].hasFailed() {
				first = nil
			}
			select {
			case u, isOpen = <-made:
			case <-late:
				allowed = math.MaxInt
			case <-first:
				if f.posts[0].err == nil {
					f.takeFirst()
				}
			}
		}
	}()
}

// offer names the parts that can be read by now.
func (h *headStart) offer(u outbox.Upload) {
	if h.made != nil {
		h.made <- u
	}
}

// end gives the flight back, with its posts still under way.
func (h *headStart) end() {
	if h.made != nil {
		close(h.made)
		<-h.ended
		*h = headStart{}
	}
}
