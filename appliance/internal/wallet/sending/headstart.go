package sending

import (
	"context"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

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
		for isOpen := true; isOpen; {
			f.fill(ctx, slot, u)
			first := f.firstEnded()
			if first != nil && f.posts[0].hasFailed() {
				first = nil
			}
			select {
			case u, isOpen = <-made:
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
