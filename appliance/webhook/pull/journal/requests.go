package journal

import (
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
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
func putRequest(requests boltfile.Tree, number uint64, sealed []byte) error {
	key := numberKey(number)
	if err := requests.Put(key, sealed); err != nil || len(sealed) <= largeRequestBytes {
		return err
	}
	for i := range byte(spacers) {
		if err := requests.Put(spacerKey(key, i), []byte{}); err != nil {
			return err
		}
	}
	return deleteSpacers(requests, numberKey(number-1), 1) // the previous request's spacers would occupy a page alone
}

func deleteRequest(requests boltfile.Tree, key []byte) error {
	if err := requests.Delete(key); err != nil {
		return err
	}
	return deleteSpacers(requests, key, 0)
}

func deleteSpacers(requests boltfile.Tree, key []byte, first byte) error {
	for i := first; i < spacers; i++ {
		if err := requests.Delete(spacerKey(key, i)); err != nil {
			return err
		}
	}
	return nil
}
