package outbox_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

const anID = "01000000-0000-4000-8000-000000000000"

func lock(t *testing.T, box outbox.Outbox, id string) *outbox.Slot {
	t.Helper()
	slot, err := box.Lock(id)
	if err != nil {
		t.Fatal(err)
	}
	return slot
}

// The text is the stored format, which later releases must read.
func TestASavedLetterOpens(t *testing.T) {
	const line = `{"state":"waiting","since":"2001-09-09T01:46:40Z","place":7,"digest":"d","identity":"did:x:ann","to":"did:x:bob","name":"bob",` +
		`"way":{"anonymous":true,"private":true,"socks":"s:1","via":"v","gatekeeper":"g","proxied":true,"own":["o"]},"reason":"off","keys":["AQ=="],"draft":true}`
	box := outbox.In(t.TempDir())
	want := outbox.Letter{
		ID: anID, Since: time.Unix(1e9, 0).UTC(), Place: 7, Digest: "d", Size: 3, State: outbox.Waiting, Identity: "did:x:ann", To: "did:x:bob", Name: "bob", Keys: [][]byte{{1}},
		Draft: true, Reason: "off", Options: outbox.Options{Anonymous: true, Private: true, Socks: "s:1", Via: "v", Gatekeeper: "g", Proxied: true, Own: []string{"o"}},
	}
	slot := lock(t, box, anID)
	defer slot.Unlock()
	wallettest.WantError(t, slot.Save(want, []byte("{\n}")), "")
	want.Reason, want.Posted = "full", want.Since
	wallettest.WantError(t, slot.Update(want), "")
	if saved, err := os.ReadFile(filepath.Join(string(box), anID)); string(saved) != line+"\n{\n}" {
		t.Errorf("the file has %s, %v", saved, err)
	}
	if got, envelope, err := slot.Load(); !reflect.DeepEqual(got, want) || string(envelope) != "{\n}" {
		t.Errorf("Load = %+v, %q, %v", got, envelope, err)
	}
	if ids, err := box.IDs(); !reflect.DeepEqual(ids, []string{anID}) {
		t.Errorf("IDs = %q, %v", ids, err)
	}
}

func TestALetterInTheOldFormKeepsTheTimeAtWhichItWasFound(t *testing.T) {
	box, id, since := outbox.Outbox(t.TempDir()), strings.Repeat("ab", 32), time.Unix(1e9, 0)
	path := filepath.Join(string(box), id)
	write := func(state string) {
		line := `{"state":"` + state + `","way":{},"recipient":"did:x:bob","upload":{"bytes":1,"parts":[{"size":1}],"progress":{"u":{"parts":1}}}}`
		wallettest.WantError(t, errors.Join(os.WriteFile(path, []byte(line+"\n{}"), 0o600), os.Chtimes(path, since, since)), "")
	}
	// The second state is that of an older release, which knows nothing of the state file.
	for _, state := range []outbox.State{outbox.Waiting, outbox.Started} {
		write(string(state))
		box.Find(id)
		wallettest.WantError(t, os.Chtimes(path, time.Now(), time.Now()), "")
		l, err := box.Letter(id)
		isOld := l.Since.Equal(since) && l.Place == since.UnixMicro() && l.Posted.Equal(since)
		if err != nil || !isOld || l.State != state || l.To != "did:x:bob" || l.Digest != id || !l.Upload.HasBegun() {
			t.Errorf("Letter = %+v, %v; want one that is %s since %v, with its recipient, digest and progress", l, err, state, since)
		}
	}
}

func TestWhichLettersASendCanRepeat(t *testing.T) {
	now, begun := time.Now(), &outbox.Upload{Progress: outbox.Progress{"u": {Parts: 1}}}
	yesterday := now.Add(-25 * time.Hour)
	for name, tt := range map[string]struct {
		letter             outbox.Letter
		asNewest, followed bool
	}{
		"one that waits":                     {outbox.Letter{State: outbox.Waiting, Posted: yesterday}, true, false},
		"an interrupted one":                 {outbox.Letter{State: outbox.Started, Posted: now}, true, false},
		"that after a day":                   {outbox.Letter{State: outbox.Started, Posted: yesterday}, false, false},
		"that before the clock was set back": {outbox.Letter{State: outbox.Started, Posted: now.AddDate(0, 0, 2)}, false, false},
		"a held one after a day":             {outbox.Letter{State: outbox.Held, Posted: yesterday}, false, false},
		"one that is given up":               {outbox.Letter{State: outbox.GivenUp, Posted: now}, true, false},
		"that without a post":                {outbox.Letter{State: outbox.GivenUp}, false, false},
		"an interrupted upload":              {outbox.Letter{State: outbox.Started, Upload: new(outbox.Upload)}, true, true},
		"an upload that waits halfway":       {outbox.Letter{State: outbox.Waiting, Upload: begun}, true, true},
		"an upload that has not begun":       {outbox.Letter{State: outbox.Waiting, Upload: new(outbox.Upload)}, true, false},
		"an upload with a posted message":    {outbox.Letter{State: outbox.Started, Upload: begun, Posted: now}, true, false},
	} {
		tt.letter.Since, tt.letter.Size = now, 1
		if asNewest, followed := tt.letter.IsRepeatable(true), tt.letter.IsRepeatable(false); asNewest != tt.asNewest || followed != tt.followed {
			t.Errorf("%s: %t as the newest, and otherwise %t; want %t and %t", name, asNewest, followed, tt.asNewest, tt.followed)
		}
	}
}

func TestADamagedLetterIsAnError(t *testing.T) {
	box, id := outbox.Outbox(t.TempDir()), anID
	for _, saved := range []string{"", "\n", "null\nx", `{"state":"waiting","to":"did:x:bob"}` + "\n", `{"state":"other","to":"did:x:bob"}` + "\nx"} {
		if err := os.WriteFile(filepath.Join(string(box), id), []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if l, err := box.Letter(id); err == nil || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Letter of %q = %+v, %v", saved, l, err)
		}
	}
}

func TestASlotHasOneHolderAndLeavesNothing(t *testing.T) {
	box, id := outbox.Outbox(t.TempDir()), anID
	if err := os.WriteFile(filepath.Join(string(box), "."+id+".new-1"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	slot := lock(t, box, id)
	if _, err := box.Lock(id); !errors.Is(err, outbox.ErrBusy) {
		t.Errorf("the second Lock = %v, want ErrBusy", err)
	}
	slot.Unlock()
	lock(t, box, id).Unlock()
	if files, err := os.ReadDir(string(box)); len(files) != 0 || err != nil {
		t.Errorf("the folder has %v, %v", files, err)
	}
}

func TestALetterIsReplacedAndRemovedAlthoughAnotherProgramHasItOpen(t *testing.T) {
	box, id := outbox.In(t.TempDir()), anID
	slot := lock(t, box, id)
	defer slot.Unlock()
	save := func() error { return slot.Save(outbox.Letter{State: outbox.Waiting, To: "did:x:bob"}, []byte("x")) }
	wallettest.WantError(t, save(), "")
	for _, change := range []func() error{save, slot.Remove} {
		wallettest.OpenBriefly(t, filepath.Join(string(box), id))
		wallettest.WantError(t, change(), "")
	}
}

func TestCommandsThatCompeteForASlotTakeTurns(t *testing.T) {
	box, id := outbox.In(t.TempDir()), anID
	var holders atomic.Int32
	var competing sync.WaitGroup
	for range 4 {
		competing.Go(func() {
			for range 50 {
				slot, err := box.Lock(id)
				if errors.Is(err, outbox.ErrBusy) {
					continue
				}
				if err != nil {
					t.Error(err)
					return
				}
				if holders.Add(1) > 1 {
					t.Error("two have the slot")
				}
				wallettest.WantError(t, slot.Save(outbox.Letter{}, nil), "")
				holders.Add(-1)
				slot.Unlock()
			}
		})
	}
	competing.Wait()
}
