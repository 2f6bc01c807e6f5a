package journal

import (
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// bbolt rewrites a changed leaf in full, and never splits a leaf of up to four keys, so it would rewrite a large request
// with each one appended after it. Spacer keys with empty values force an immediate split: the first stays with the
// request, and the others start the next leaf. A spacer key is the request's number plus one byte. Nothing reads it.
const (
	spacers           = 4
	largeRequestBytes = pages.Size / 2
)

func spacerKey(key []byte, i byte) []byte { return append(slices.Clip(key), i) }

// putRequest adds the request with the highest number.
func putRequest(requests tree, number uint64, sealed []byte) {
	key := numberKey(number)
	if len(sealed) <= largeRequestBytes {
		requests.set(key, append([]byte{}, sealed...)) // nil would delete the key
		return
	}
	requests.set(key, sealed)
	setSpacers(requests, key, 0, []byte{})
	setSpacers(requests, numberKey(number-1), 1, nil) // the previous request's spacers would occupy a page alone
}

func deleteRequest(requests tree, key []byte) {
	requests.set(key, nil)
	setSpacers(requests, key, 0, nil)
}

func setSpacers(requests tree, key []byte, first byte, value []byte) {
	for i := first; i < spacers; i++ {
		requests.set(spacerKey(key, i), value)
	}
}
