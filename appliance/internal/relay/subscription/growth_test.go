package subscription_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/subscription"
)

// fullRelay returns a relay with as many URLs as it may keep. One is that of ann.
func fullRelay(t testing.TB, urls int) *relay {
	t.Helper()
	var others []string
	for i := range urls - 1 {
		others = append(others, fmt.Sprintf(`"%064x":{"url":%q,"expires":%q}`, i, target, time.Now().Add(24*time.Hour).Format(time.RFC3339)))
	}
	file := filepath.Join(t.TempDir(), "notify.json")
	if err := os.WriteFile(file, []byte("{"+strings.Join(others, ",")+"}"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := open(t, file, urls)
	if err := r.subscribe(ann, target, 1); err != nil {
		t.Fatal(err)
	}
	return r
}

// setWithoutChange sets the URL of ann again, and that of another owner, which is refused.
func (r *relay) setWithoutChange(t testing.TB) {
	if _, err := r.Set(t.Context(), ann, target, "", client(1)); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Set(t.Context(), "did:cid:bob", target, "", client(2)); !errors.Is(err, subscription.ErrFull) {
		t.Fatalf("one URL more than the limit: %v, want %v", err, subscription.ErrFull)
	}
}

func TestACallThatChangesNothingCostsTheSameWithMoreURLs(t *testing.T) {
	allocations := func(urls int) float64 {
		r := fullRelay(t, urls)
		return testing.AllocsPerRun(50, func() { r.setWithoutChange(t) })
	}
	if small, large := allocations(100), allocations(5000); large > small+2 {
		t.Errorf("%.0f allocations with 5,000 URLs, and %.0f with 100", large, small)
	}
}

func BenchmarkGrowthURLs(b *testing.B) {
	for _, urls := range []int{100, 1000} {
		b.Run(fmt.Sprint(urls), func(b *testing.B) {
			r := fullRelay(b, urls)
			for b.Loop() {
				r.setWithoutChange(b)
			}
		})
	}
}
