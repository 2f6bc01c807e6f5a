// Package order sorts slices as package slices does, with one copy of the algorithm for all element types.
//
// slices.SortFunc adds about 15 kB to the binary for each element type other than a pointer. These functions add a
// few hundred bytes, but allocate and are slower.
package order

import (
	"iter"
	"slices"
	"sort"
)

// Sort is like slices.SortFunc.
func Sort[E any](s []E, cmp func(a, b E) int) {
	sort.Slice(s, func(i, j int) bool { return cmp(s[i], s[j]) < 0 })
}

// Stable is like slices.SortStableFunc.
func Stable[E any](s []E, cmp func(a, b E) int) {
	sort.SliceStable(s, func(i, j int) bool { return cmp(s[i], s[j]) < 0 })
}

// Sorted is like slices.SortedFunc.
func Sorted[E any](seq iter.Seq[E], cmp func(a, b E) int) []E {
	s := slices.Collect(seq)
	Sort(s, cmp)
	return s
}

// SortedStable is like slices.SortedStableFunc.
func SortedStable[E any](seq iter.Seq[E], cmp func(a, b E) int) []E {
	s := slices.Collect(seq)
	Stable(s, cmp)
	return s
}
