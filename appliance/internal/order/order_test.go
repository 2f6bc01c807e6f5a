package order

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestTheOrderIsThatOfPackageSlices(t *testing.T) {
	byTens := func(a, b int) int { return a/10 - b/10 }
	for _, n := range []int{0, 1, 2, 500} {
		mixed := slices.Values(rand.New(rand.NewPCG(1, 2)).Perm(n))
		if got, want := Sorted(mixed, cmp.Compare), slices.Sorted(mixed); !slices.Equal(got, want) {
			t.Errorf("Sorted = %v, want %v", got, want)
		}
		if got, want := SortedStable(mixed, byTens), slices.SortedStableFunc(mixed, byTens); !slices.Equal(got, want) {
			t.Errorf("SortedStable = %v, want %v", got, want)
		}
	}
}
