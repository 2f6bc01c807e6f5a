package overlay

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

// The tests of package layered compare overlays with a plain map.

func describe(l *Layer) string {
	n, ok := l.Sequence()
	text := fmt.Sprint(l.IsNew(), n, ok)
	for _, item := range l.Items() {
		text += fmt.Sprintf(" %q=%q,%v", item.Key, item.Value, item.IsRemoved())
		if item.Inner != nil {
			text += "{" + describe(item.Inner) + "}"
		}
	}
	return text
}

func path(names ...string) (p Path) {
	for _, name := range names {
		p = append(p, []byte(name))
	}
	return p
}

func everyChange() *Batch {
	b := Begin(nil)
	b.Put(path("a"), []byte("key"), []byte("value"))
	b.Create(path("a"), []byte("b"))
	b.Put(path("a", "b"), []byte("empty"), nil)
	b.SetSequence(path("a", "b"), 1<<63)
	b.Remove(path("a"), []byte("old"), true)
	return b
}

func TestABatchLeavesEarlierLayersAlone(t *testing.T) {
	earlier := everyChange().Top()
	want := describe(earlier)
	b := Begin(earlier)
	b.Put(path("a", "b"), []byte("empty"), []byte("full"))
	b.SetSequence(path("a", "b"), 2)
	b.Remove(path("a"), []byte("key"), false)
	b.Create(path("a"), []byte("old"))
	if got := describe(earlier); got != want || describe(b.Top()) == want {
		t.Errorf("got %s below %s, want %s below other changes", got, describe(b.Top()), want)
	}
}

func TestABatchKeepsNoArgument(t *testing.T) {
	b, text := Begin(nil), []byte("text")
	b.Put(Path{text}, text, text)
	b.Create(nil, text[:1])
	b.Remove(nil, text[:2], true)
	want := describe(b.Top())
	clear(text)
	if got := describe(b.Top()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestReplayGoesOnBehindARecordThatCannotBeRead(t *testing.T) {
	b := everyChange()
	record := b.Record()
	for _, bad := range [][]byte{{0}, {9, 0, 1, 'k', 0}, {byte(opPut), 0, 0, 0}, {byte(opSequence), 0, 0, 1, 1}, {byte(opPut), maxPath + 1}, record[:5]} {
		if top, err := Replay([][]byte{bad, record}); err == nil || describe(top) != describe(b.Top()) {
			t.Errorf("behind %x: got %s, %v; want %s and an error", bad, describe(top), err, describe(b.Top()))
		}
	}
}

func isSorted(l *Layer) bool {
	items := l.Items()
	return slices.IsSortedFunc(items, func(a, b *Item) int { return bytes.Compare(a.Key, b.Key) }) &&
		!slices.ContainsFunc(items, func(item *Item) bool { return l.Find(item.Key) != item || !isSorted(item.Inner) })
}

func FuzzReplay(f *testing.F) {
	f.Add(everyChange().Record())
	f.Add([]byte{byte(opPut), 0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, record []byte) {
		if top, _ := Replay([][]byte{record, everyChange().Record(), record}); top == nil || !isSorted(top) {
			t.Errorf("got %s, want distinct keys in order", describe(top))
		}
	})
}
