package parcel

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
)

func TestAParcelThatNobodyHasTakenIsReportedOnceWhenItExpires(t *testing.T) {
	w := newWorld(t)
	var mu sync.Mutex
	var lost []string
	w.Store.Expired = func(did string, shortened bool) {
		mu.Lock()
		defer mu.Unlock()
		lost = append(lost, fmt.Sprint(did, " ", shortened))
	}
	send := func(name string, total int, change func(*Arrival)) {
		a := chunk(name, 0, total)
		a.To = name
		change(&a)
		if code := w.send(a, 10); code != openpayload.SetDelivered && code != openpayload.Staged {
			t.Fatalf("%s gives %q", name, code)
		}
	}
	both := []openpayload.Shelf{openpayload.Cache, openpayload.Archive}
	send("unread", 1, func(*Arrival) {})
	send("alias", 1, func(a *Arrival) { a.DID = "did" })
	send("hurried", 1, func(a *Arrival) { a.Route.Shortened = true })
	send("incomplete", 2, func(*Arrival) {})
	send("unsent", 1, func(a *Arrival) { a.Route.Shelves, a.Route.Note = nil, []byte("job") })
	send("read", 1, func(a *Arrival) { a.Route.Shelves = both })
	send("live", 1, func(a *Arrival) { a.Route.Shelves = nil })
	send("deleted", 1, func(a *Arrival) { a.Box = "gone" })
	_, err := w.Shelf("ann", openpayload.Cache).Acknowledge(t.Context(), []string{"read-0"})
	w.must(err)
	w.must(w.Drop(t.Context(), "gone"))
	for range 30 {
		w.clock.Advance(time.Hour)
		w.must(w.Sweep(t.Context()))
	}
	slices.Sort(lost)
	if want := []string{"did false", "hurried true", "incomplete true", "unread false", "unsent false"}; !slices.Equal(lost, want) {
		t.Errorf("lost %q, want %q", lost, want)
	}
}
