package parcel

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
	"github.com/holdmail/holdmail/storage/table"
)

// world is a store with a clock for tests. Its commits can fail.
type world struct {
	*Store
	rapid.TB
	clock *clock.Fake
	rows  *faultyRows
}

// faultyRows fail one change, which has happened or not.
type faultyRows struct {
	storage.Rows
	failIn   atomic.Int32 // changes
	happened bool
}

func (f *faultyRows) Change(ctx context.Context, c storage.RowChange) error {
	if f.failIn.Add(-1) != 0 {
		return f.Rows.Change(ctx, c)
	}
	if f.happened {
		f.Rows.Change(ctx, c)
	}
	return storage.ErrUnavailable
}

func newWorld(t interface {
	rapid.TB
	Cleanup(func())
}) *world {
	w := &world{TB: t, clock: clock.NewFake(time.Now())}
	engine, err := bolt.OpenMemory(bolt.Options{Options: storagetest.Options(w.clock)})
	w.must(err)
	t.Cleanup(func() { engine.Close() })
	w.rows = &faultyRows{Rows: engine.Rows()}
	w.Store = New(Options{Table: table.Table{Rows: w.rows}, Caps: Caps{1 << 30, 1 << 30, 1 << 30, 1 << 30, 1 << 30}, Window: time.Hour, Now: w.clock.Now})
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// chunk returns a chunk for the cache of ann, which expires after two hours.
func chunk(group string, sequence, total int) Arrival {
	return Arrival{
		Group: group, Total: total, ID: fmt.Sprint(group, "-", sequence), Sequence: sequence,
		Box: "ann", Route: Route{TTL: 2 * time.Hour, Shelves: []openpayload.Shelf{openpayload.Cache}},
	}
}

func bodyOf(id string, size int) []byte { return bytes.Repeat([]byte(id), size)[:size] }

// send adds an envelope with memory for two pieces, and returns the code of the result, or "" after a fault.
func (w *world) send(a Arrival, size int) openpayload.Code {
	pieces := 0
	upload, err := w.NewUpload(context.Background(), storage.Source{Name: "source"}, func(int64) error {
		if pieces++; pieces > 2 {
			return membudget.ErrBusy
		}
		return nil
	})
	w.must(err)
	defer upload.Close()
	upload.Write(bodyOf(a.ID, size))
	a.Upload = upload
	r, err := w.Add(context.Background(), a)
	if err != nil {
		return openpayload.CodeOf(err)
	}
	return r.Code
}

func (w *world) wantCode(a Arrival, size int, want openpayload.Code) {
	w.Helper()
	if got := w.send(a, size); got != want {
		w.Fatalf("%s gives %q, want %q", a.ID, got, want)
	}
}

// ids returns the ids on a shelf, and checks their bodies.
func (w *world) ids(shelf openpayload.Shelf) (ids []string) {
	w.must(w.Shelf("ann", shelf).Each(context.Background(), func(m Message) error {
		body, err := io.ReadAll(w.Open(context.Background(), m.Body))
		if ids = append(ids, m.ID); !bytes.Equal(body, bodyOf(m.ID, int(m.Body.Size))) {
			w.Fatalf("%s has other bytes, %v", m.ID, err)
		}
		return err
	}))
	return ids
}

func (w *world) want(shelf openpayload.Shelf, want ...string) {
	w.Helper()
	if got := w.ids(shelf); !slices.Equal(got, want) {
		w.Fatalf("the %s has %q, want %q", shelf, got, want)
	}
}

// wantNothingLeft lets everything expire, and fails if a row or a counter stays.
func (w *world) wantNothingLeft() {
	w.Helper()
	w.rows.failIn.Store(0)
	w.clock.Advance(minRemembered)
	w.must(w.Sweep(context.Background()))
	for row, err := range w.Table.Scan(context.Background(), "", "A", 10) {
		if row.Key != lastOutgoing {
			w.Fatalf("the row %s = %.100s stays, %v", row.Key, row.Value, err)
		}
	}
}

// wantExactTotal compares the counter of all bytes with the records.
func (w *world) wantExactTotal() {
	ctx, want := context.Background(), int64(0)
	for p := range table.Records[part](ctx, w.Table, partRows, "") {
		want += rememberedBytes + p.Body.Size + min(p.Body.Size, 1)*heldBytes
	}
	for u := range table.Records[unfinished](ctx, w.Table, uploadRows, "") {
		want += u.Body.Size
	}
	for o := range table.Records[outgoing](ctx, w.Table, outboxRows, "") {
		want += o.Counted
	}
	if got, _, err := w.Usage(ctx); got != want {
		w.Fatalf("the total is %d, %v; want %d", got, err, want)
	}
}

func TestRandomCallsAndFaultsLeaveNothingBehind(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		shelves := rapid.SampledFrom([]openpayload.Shelf{openpayload.Cache, openpayload.Archive})
		t.Repeat(map[string]func(*rapid.T){
			"send": func(t *rapid.T) {
				total, shelf, noted := rapid.SampledFrom([]int{1, 2, 10}).Draw(t, "total"), shelves.Draw(t, "shelf"), rapid.Bool().Draw(t, "noted")
				for i := rapid.IntRange(0, 1).Draw(t, "first"); i < total; i++ {
					a := chunk(fmt.Sprint(total), i, total)
					a.Route.Shelves[0], a.CopyFor = shelf, shelf
					if noted {
						a.CopyFor, a.Route.Note = "", []byte("note")
					}
					w.send(a, 5*pieceBytes/total/total)
				}
			},
			"acknowledge": func(t *rapid.T) {
				shelf := shelves.Draw(t, "shelf")
				ids := w.ids(shelf)
				kept := rapid.IntRange(0, len(ids)).Draw(t, "kept")
				if _, err := w.Shelf("ann", shelf).Acknowledge(t.Context(), ids[kept:]); err == nil {
					w.want(shelf, ids[:kept]...)
				}
			},
			"advance": func(t *rapid.T) {
				for n := range w.Notes(t.Context(), "") {
					w.Advance(t.Context(), n.ID, Progress{From: n.Note, Shelves: []openpayload.Shelf{shelves.Draw(t, "shelf")}})
				}
			},
			"fail": func(t *rapid.T) {
				w.rows.happened = rapid.Bool().Draw(t, "happened")
				w.rows.failIn.Store(rapid.Int32Range(1, 4).Draw(t, "in"))
			},
			"wait": func(t *rapid.T) {
				w.clock.Advance(rapid.SampledFrom([]time.Duration{time.Minute, time.Hour, 23 * time.Hour}).Draw(t, "time"))
			},
			"sweep": func(t *rapid.T) { w.Sweep(t.Context()) },
			"":      func(*rapid.T) { w.wantExactTotal() },
		})
		w.wantNothingLeft()
	})
}

func TestTimesOfASet(t *testing.T) {
	w := newWorld(t)
	w.wantCode(chunk("a", 0, 2), 1, openpayload.Staged)
	w.clock.Advance(time.Hour)
	w.wantCode(chunk("a", 1, 2), 1, openpayload.Staged) // the first one is purged
	w.clock.Advance(time.Hour - 1)
	w.clock.Step(1000 * time.Hour)
	w.wantCode(chunk("a", 0, 2), 1, openpayload.SetDelivered)
	w.clock.Advance(time.Hour)
	w.want(openpayload.Cache, "a-0", "a-1")
	w.clock.Advance(1)
	w.want(openpayload.Cache)
	w.wantCode(chunk("a", 0, 2), 1, openpayload.Staged) // it has expired unread, so it counts as new
	w.wantCode(chunk("a", 1, 2), 1, openpayload.SetDelivered)
	_, err := w.Shelf("ann", openpayload.Cache).Acknowledge(t.Context(), []string{"a-0", "a-1"})
	w.must(err)
	w.clock.Advance(23 * time.Hour)
	w.wantCode(chunk("a", 0, 2), 1, openpayload.SetDelivered)
	w.wantCode(chunk("a", 0, 2), 2, openpayload.ChunkConflict)
	w.clock.Advance(time.Hour)
	w.wantCode(chunk("a", 0, 2), 2, openpayload.Staged)
}

func TestEachCapIsExact(t *testing.T) {
	const size, many = 3 * pieceBytes, 1 << 30
	for caps, code := range map[Caps]openpayload.Code{
		{size + 4096, many, many, many, many}: openpayload.StorageFull,
		{many, many, size + 4096, many, many}: openpayload.StorageFull,
		{many, many, many, size + 3072, many}: openpayload.StagingFull,
	} {
		w := newWorld(t)
		w.Caps = caps
		w.wantCode(chunk("a", 0, 2), size+1, code)
		w.wantCode(chunk("a", 0, 2), size, openpayload.Staged)
		w.wantCode(chunk("a", 0, 2), size, openpayload.Staged)
		w.wantCode(chunk("b", 0, 2), 1, code)
		w.wantNothingLeft()
	}
}

func TestConcurrentChunksAndRepeatsDeliverOnce(t *testing.T) {
	w := newWorld(t)
	var g sync.WaitGroup
	for i := range 30 {
		g.Go(func() {
			a := chunk("a", i%3, 3)
			a.Route.Note = []byte("note")
			if code := w.send(a, 3*pieceBytes); code != openpayload.Staged && code != openpayload.SetDelivered {
				t.Errorf("%s gives %q", a.ID, code)
			}
		})
	}
	g.Wait()
	w.want(openpayload.Cache, "a-0", "a-1", "a-2")
	w.wantExactTotal()
	w.wantNothingLeft()
}

func TestACopyForTheArchiveIsNoRepeatOfThatForTheCache(t *testing.T) {
	w := newWorld(t)
	for _, shelf := range []openpayload.Shelf{openpayload.Cache, openpayload.Archive} {
		for i, code := range []openpayload.Code{openpayload.Staged, openpayload.SetDelivered} {
			a := chunk("a", i, 2)
			a.Route.Shelves[0], a.CopyFor = shelf, shelf
			w.wantCode(a, 10, code)
		}
		w.want(shelf, "a-0", "a-1")
		_, err := w.Shelf("ann", shelf).Acknowledge(t.Context(), w.ids(shelf))
		w.must(err)
	}
	w.wantNothingLeft()
}

func TestSendingGoesOnWithTheChunkThatFailed(t *testing.T) {
	w := newWorld(t)
	for i := range 3 {
		a := chunk("a", i, 3)
		a.Route.Note = []byte("note")
		w.send(a, 1+i)
	}
	var sizes []int64
	for _, want := range []error{io.EOF, ErrIncomplete, nil} {
		err := w.SendTo(t.Context(), sortable(1), "target", func(b Body) (bool, error) {
			if sizes = append(sizes, b.Size); len(sizes) == 2 {
				return false, io.EOF
			}
			return len(sizes) == 5, nil
		})
		if err != want {
			t.Errorf("SendTo = %v, want %v", err, want)
		}
	}
	if want := []int64{1, 2, 2, 3, 1}; !slices.Equal(sizes, want) {
		t.Errorf("the chunks %v were sent, want %v", sizes, want)
	}
}

func TestOnlyWhatARecipientCanRemoveTakesItsSpace(t *testing.T) {
	w := newWorld(t)
	w.Caps.Box = 2 * (100 + heldBytes)
	w.wantCode(chunk("junk", 0, 2), 10_000, openpayload.Staged)
	w.wantCode(chunk("a", 0, 2), 100, openpayload.Staged)
	w.wantCode(chunk("a", 1, 2), 101, openpayload.StorageFull)
	w.wantCode(chunk("a", 1, 2), 100, openpayload.SetDelivered)
	w.wantNothingLeft()
}

func TestUploadsWithoutARecipientHaveACap(t *testing.T) {
	w := newWorld(t)
	w.Caps.Unaddressed = 2 * pieceBytes
	w.wantCode(chunk("a", 0, 1), 5*pieceBytes, openpayload.StorageFull)
	w.wantCode(chunk("a", 0, 1), 4*pieceBytes, openpayload.SetDelivered)
	w.wantNothingLeft()
}

func TestAParcelThatComesBackIsKept(t *testing.T) {
	w := newWorld(t)
	away, back, refused := chunk("a", 0, 1), chunk("a", 0, 1), chunk("a", 0, 1)
	away.Route.Shelves, away.Route.Note = nil, []byte("note")
	back.CopyFor, refused.CopyFor = openpayload.Cache, openpayload.Cache
	refused.Route.Shelves, refused.Refusal = nil, openpayload.NoDeliveryRoute.Errorf("no cache here")
	w.wantCode(away, 1, openpayload.SetDelivered)
	w.wantCode(refused, 1, openpayload.NoDeliveryRoute)
	w.wantCode(back, 1, openpayload.SetDelivered)
	w.must(w.Advance(t.Context(), sortable(1), Progress{From: []byte("note")}))
	w.want(openpayload.Cache, "a-0")
}

func TestAShortLivedCopyDoesNotSuppressTheMessage(t *testing.T) {
	for _, later := range []time.Duration{0, time.Minute} {
		w := newWorld(t)
		early := chunk("a", 0, 1)
		early.CopyFor, early.Route = openpayload.Archive, Route{TTL: time.Second, Shelves: []openpayload.Shelf{openpayload.Archive}}
		w.wantCode(early, 1, openpayload.SetDelivered)
		w.clock.Advance(later)
		w.wantCode(chunk("a", 0, 1), 1, openpayload.SetDelivered)
		w.clock.Advance(time.Hour)
		w.want(openpayload.Cache, "a-0")
	}
}
