package outbox_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
)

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
	const line = `{"state":"waiting","identity":"did:x:ann","to":"did:x:bob","name":"bob","way":{"anonymous":true,"private":true,` +
		`"socks":"s:1","via":"v","gatekeeper":"g","proxied":true,"own":["o"]},"keys":["AQ=="],"draft":true,"reason":"off"}`
	box, id := outbox.In(t.TempDir()), outbox.ID([32]byte{1})
	want := outbox.Letter{
		ID: id, Since: time.Unix(1e9, 0), Size: 3, State: outbox.Waiting, Identity: "did:x:ann", To: "did:x:bob", Name: "bob", Keys: [][]byte{{1}}, Draft: true, Reason: "off",
		Options: outbox.Options{Anonymous: true, Private: true, Socks: "s:1", Via: "v", Gatekeeper: "g", Proxied: true, Own: []string{"o"}},
	}
	slot := lock(t, box, id)
	defer slot.Unlock()
	if err := slot.Save(want, []byte("{\n}")); err != nil {
		t.Fatal(err)
	}
	if saved, err := os.ReadFile(filepath.Join(string(box), id)); string(saved) != line+"\n{\n}" {
		t.Errorf("the file has %s, %v", saved, err)
	}
	if got, envelope, err := slot.Load(); !reflect.DeepEqual(got, want) || string(envelope) != "{\n}" {
		t.Errorf("Load = %+v, %q, %v", got, envelope, err)
	}
	if ids, err := box.IDs(); !reflect.DeepEqual(ids, []string{id}) {
		t.Errorf("IDs = %q, %v", ids, err)
	}
}

func TestADamagedLetterIsAnError(t *testing.T) {
	box, id := outbox.Outbox(t.TempDir()), outbox.ID([32]byte{1})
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
	box, id := outbox.Outbox(t.TempDir()), outbox.ID([32]byte{1})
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
	box, id := outbox.In(t.TempDir()), outbox.ID([32]byte{1})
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
	box, id := outbox.In(t.TempDir()), outbox.ID([32]byte{1})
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
