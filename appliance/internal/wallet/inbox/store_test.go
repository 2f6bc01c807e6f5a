package inbox

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/did"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func namesIn(t *testing.T, folder string) (names []string) {
	t.Helper()
	files, err := os.ReadDir(folder)
	check(t, err)
	for _, f := range files {
		names = append(names, f.Name())
	}
	return names
}

func TestABacklogIsSavedWholeAndInOrder(t *testing.T) {
	in := Inbox(t.TempDir())
	store := in.Store()
	var want, got []string
	for i := range 3*maxBatchFiles + 5 {
		want = append(want, fmt.Sprint(i))
		check(t, store.Save(client.Message{Envelope: want[i], Received: time.UnixMilli(1e12)}))
	}
	check(t, store.Sync())
	check(t, in.ShowNew(t.Context(), func(e Entry) error {
		content, err := os.ReadFile(e.Path)
		got = append(got, string(content))
		return err
	}))
	if left := namesIn(t, in.path(newFolder)); !slices.Equal(got, want) || len(left) > 0 {
		t.Errorf("shown are %v, and %v is left; want %v", got, left, want)
	}
}

func TestAnEnvelopeThatComesAgainIsNotWritten(t *testing.T) {
	in := Inbox(t.TempDir())
	add := func(when string, want bool) {
		t.Helper()
		store := in.Store()
		_, added, err := store.Add(client.Message{Envelope: "a"})
		check(t, err)
		check(t, store.Sync())
		if added != want || store.Used() != want {
			t.Errorf("%s: added = %t and Used = %t, want %t", when, added, store.Used(), want)
		}
	}
	add("at first", true)
	add("while it is new", false)
	check(t, in.ShowNew(t.Context(), func(Entry) error { return nil }))
	add("once it is shown", false)
}

func TestAFailedBatchFailsEachSync(t *testing.T) {
	in := Inbox(t.TempDir())
	store := in.Store()
	for _, envelope := range []string{"a", "b"} {
		check(t, store.Save(client.Message{Envelope: envelope}))
	}
	check(t, os.Mkdir(in.path(newFolder, idOf("b")), 0o700)) // which no file can replace
	if first, second := store.Sync(), store.Sync(); first == nil || second == nil {
		t.Errorf("Sync = %v, then %v; want errors", first, second)
	}
	if got := namesIn(t, in.path(newFolder)); len(got) != 2 || !slices.Contains(got, idOf("a")) {
		t.Errorf("the folder has %v, want the first file and no unfinished one", got)
	}
}

func TestAFailedBatchNamesTheMessagesThatAreNotSaved(t *testing.T) {
	in := Inbox(t.TempDir())
	store := in.Store()
	check(t, os.MkdirAll(in.path(newFolder, idOf("e")), 0o700)) // which no file can replace
	for _, envelope := range []string{"a", "b", "c", "d", "e", "f"} {
		check(t, store.Save(client.Message{ID: "id of " + envelope, Envelope: envelope}))
	}
	err := store.Sync()
	if unsaved, ok := errors.AsType[*pickup.UnsavedError](err); !ok || !slices.Equal(unsaved.IDs, []string{"id of e", "id of f"}) {
		t.Errorf("Sync = %#v, want an UnsavedError with the last two", err)
	}
}

func TestAGuardCanRefuseEachWrite(t *testing.T) {
	in, refused := Inbox(t.TempDir()), errors.New("refused")
	store := in.Store()
	store.Guard = func(func() error) error { return refused }
	saveErr, syncErr := store.Save(client.Message{Envelope: "a"}), store.Sync()
	if got := namesIn(t, string(in)); saveErr != refused || syncErr != refused || len(got) > 0 {
		t.Errorf("Save = %v, Sync = %v, and the inbox has %v; want two refusals and nothing", saveErr, syncErr, got)
	}
}

func TestOnlyOldUnfinishedFilesAreRemoved(t *testing.T) {
	in := Inbox(t.TempDir())
	check(t, in.Store().Save(client.Message{Envelope: "a", Received: time.UnixMilli(1e12)}))
	unfinished, err := pending{folder: in.path(newFolder), id: idOf("b"), envelope: "b", arrived: time.UnixMilli(1e12)}.create()
	check(t, err)
	check(t, unfinished.Close())
	for age, want := range []int{2, 1} {
		removeAbandoned(in.path(newFolder), time.Now().Add(time.Duration(age)*2*abandonedAfter))
		if got := namesIn(t, in.path(newFolder)); len(got) != want || !slices.Contains(got, idOf("a")) {
			t.Errorf("the folder has %v, want %d files with the finished one", got, want)
		}
	}
}

// Mail folders and the folders of fetch have files with these names, and a letter finds its parts by them.
func TestTheNameOfAnEnvelopeIsStable(t *testing.T) {
	path := t.TempDir()
	folder, err := pickup.OpenFolder(path, os.Stdout)
	check(t, err)
	check(t, pickup.NewOnce(folder, nil).Save(client.Message{Envelope: "a"}))
	check(t, folder.Close())
	if got, want := namesIn(t, path)[0], "9bf5c400-de7c-823a-81c3-664afbd77a71"; got != want {
		t.Errorf("fetch names the envelope %s, want %s", got, want)
	}
	for envelope, want := range map[string]string{
		"":                          "489f3250-1d6f-8913-b9f6-927146be57f9",
		"a":                         "9bf5c400-de7c-823a-81c3-664afbd77a71",
		`{"ciphertext":"abc"}`:      "f2885be8-8e11-845f-955e-ec2b01eff5ab",
		strings.Repeat("x", 40_000): "0e9e2d0c-3fcf-875e-9cb6-053531b72670",
	} {
		if got := idOf(envelope); got != want {
			t.Errorf("idOf(%.20q) = %s, want %s", envelope, got, want)
		}
	}
}

func TestAnEntryKeepsSeveralSenders(t *testing.T) {
	in, e := Inbox(t.TempDir()), Entry{ID: idOf("a")}
	senders := []did.ID{"did:cid:mediator", "did:cid:ann", "did:cid:mediator"}
	for _, id := range senders {
		check(t, in.KeepSender(e, did.Party{ID: id}))
	}
	for _, id := range append(senders, "did:cid:other") {
		if _, ok := in.Sender(e, id); ok != slices.Contains(senders, id) {
			t.Errorf("Sender(%s) = %t", id, ok)
		}
	}
}
