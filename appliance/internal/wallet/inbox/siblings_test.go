package inbox_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// addresses returns the mail folders of identity files in one folder.
func addresses(t *testing.T, names ...string) (all []inbox.Inbox) {
	t.Helper()
	folder := t.TempDir()
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(folder, name+".json"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		all = append(all, inbox.Inbox(filepath.Join(folder, name+".mail")))
	}
	return all
}

// numbered saves envelopes, shows them, and returns their numbers.
func numbered(t *testing.T, in inbox.Inbox, envelopes ...string) (numbers []int) {
	t.Helper()
	save(t, in, envelopes...)
	if err := in.ShowNew(t.Context(), func(e inbox.Entry) error { numbers = append(numbers, e.Number); return nil }); err != nil {
		t.Fatal(err)
	}
	return numbers
}

func wantNumbers(t *testing.T, got []int, want ...int) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("the numbers are %v, want %v", got, want)
	}
}

func TestTheAddressesOfAnOwnerShareOneSequenceOfNumbers(t *testing.T) {
	in := addresses(t, "identity", "identity-old-1", "identity-old-2", "work", "identity-old")
	wantNumbers(t, numbered(t, in[1], "a", "b"), 1, 2)
	wantNumbers(t, numbered(t, in[0], "c"), 3)
	wantNumbers(t, numbered(t, in[2], "d"), 4)
	seen, _ := in[2].Seen()
	if n, err := in[2].Delete(t.Context(), seen, noLinks); n != 1 || err != nil {
		t.Fatalf("deleted %d with %v, want 1", n, err)
	}
	wantNumbers(t, numbered(t, in[1]+inbox.Inbox(filepath.Separator), "e"), 5)
	wantNumbers(t, numbered(t, in[3], "f"), 1)
	wantNumbers(t, numbered(t, in[4], "g"), 1)
}

func TestAReadThatIsPrintingKeepsItsNumberAndHoldsUpNoOtherAddress(t *testing.T) {
	in := addresses(t, "identity", "identity-old-1")
	save(t, in[0], "a", "b")
	var numbers []int
	err := in[0].ShowNew(t.Context(), func(e inbox.Entry) error {
		numbers = append(append(numbers, e.Number), numbered(t, in[1], e.ID)...)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	wantNumbers(t, numbers, 1, 2, 3, 4)
}

func TestReadsAtSeveralAddressesGiveNoNumberTwice(t *testing.T) {
	const each = 100
	in := addresses(t, "identity", "identity-old-1", "identity-old-2")
	var envelopes []string
	for i := range each {
		envelopes = append(envelopes, fmt.Sprint("envelope ", i))
	}
	for _, folder := range in {
		save(t, folder, envelopes...)
	}
	var reads sync.WaitGroup
	for _, folder := range in {
		reads.Go(func() {
			if err := folder.ShowNew(t.Context(), func(inbox.Entry) error { return nil }); err != nil {
				t.Error(err)
			}
		})
	}
	reads.Wait()
	numbers := map[int]bool{}
	for _, folder := range in {
		seen, _ := folder.Seen()
		for _, e := range seen {
			numbers[e.Number] = true
		}
	}
	if len(numbers) != each*len(in) {
		t.Errorf("the messages have %d different numbers, want %d", len(numbers), each*len(in))
	}
}

func TestAFailedReadLeavesNoGapInTheNumbers(t *testing.T) {
	in := addresses(t, "identity", "identity-old-1")
	save(t, in[0], "a")
	wantNew(t, in[0], "", 1)
	wantNumbers(t, numbered(t, in[0]), 1)
}
