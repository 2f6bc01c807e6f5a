package owners_test

import (
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mr-tron/base58"

	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
)

// keyDIDs returns n DIDs of the method key.
func keyDIDs(n int) (all []string) {
	for i := range n {
		key := ed25519.NewKeyFromSeed(binary.BigEndian.AppendUint64(make([]byte, 24), uint64(i))).Public().(ed25519.PublicKey)
		all = append(all, "did:key:z"+base58.Encode(append([]byte{0xed, 1}, key...)))
	}
	return all
}

func TestManyOwnersAreChangedUpToTheFirstRefusal(t *testing.T) {
	path := filepath.Join(t.TempDir(), "owners")
	if err := os.WriteFile(path, []byte("# friends\n did:cid:ann # first\n*\ndid:cid:ann"), 0o600); err != nil {
		t.Fatal(err)
	}
	want := func(want string) {
		t.Helper()
		if text, err := os.ReadFile(path); err != nil || string(text) != want {
			t.Errorf("the file is %q, %v; want %q", text, err, want)
		}
	}
	err := owners.AllowAll(path, []string{"did:cid:bob", "did:cid:ann", "did:cid:bob", "did:key:z6Mk", "did:cid:cid"}, "https://ntfy.sh/x")
	if err == nil || !strings.HasPrefix(err.Error(), "did:key:z6Mk: ") {
		t.Errorf("AllowAll = %v, want an error that names the mistyped DID", err)
	}
	want("# friends\n did:cid:ann https://ntfy.sh/x # first\n*\ndid:cid:ann https://ntfy.sh/x\ndid:cid:bob https://ntfy.sh/x\n")
	if err := owners.DenyAll(path, []string{"*", "did:cid:ann", "did:cid:ann", "did:cid:bob"}); !errors.Is(err, owners.ErrNotListed) {
		t.Errorf("DenyAll = %v, want %v", err, owners.ErrNotListed)
	}
	want("# friends\ndid:cid:bob https://ntfy.sh/x\n")
}

// listWork is what operators and relays do with a list of owners. Each step leaves the file ready for the next one.
func listWork(path string, dids []string) []func() error {
	return []func() error{
		func() error { return owners.AllowAll(path, dids, "") },
		func() error { return owners.AllowAll(path, dids, "https://ntfy.sh/x") },
		func() error { _, err := owners.OpenFile(path, slog.New(slog.DiscardHandler)); return err },
		func() error { return owners.DenyAll(path, dids) },
	}
}

func TestTheWorkForEachOwnerDoesNotGrowWithTheList(t *testing.T) {
	allocations := func(n int) float64 {
		steps := listWork(filepath.Join(t.TempDir(), "owners"), keyDIDs(n))
		return testing.AllocsPerRun(1, func() {
			for _, step := range steps {
				if err := step(); err != nil {
					t.Fatal(err)
				}
			}
		}) / float64(n)
	}
	if small, large := allocations(30), allocations(300); large > 1.5*small {
		t.Errorf("%.0f allocations for each of 300 owners, and %.0f for each of 30", large, small)
	}
}

// BenchmarkGrowthOwners adds all owners, sets their URLs, reads the list as a relay does, and removes them.
func BenchmarkGrowthOwners(b *testing.B) {
	for _, n := range []int{100, 1000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			steps := listWork(filepath.Join(b.TempDir(), "owners"), keyDIDs(n))
			took := make([]time.Duration, len(steps))
			for b.Loop() {
				for i, step := range steps {
					start := time.Now()
					if err := step(); err != nil {
						b.Fatal(err)
					}
					took[i] += time.Since(start)
				}
			}
			for i, name := range []string{"allow", "notify", "read", "deny"} {
				b.ReportMetric(took[i].Seconds()*1e6/float64(b.N*n), name+"-µs/DID")
			}
		})
	}
}
