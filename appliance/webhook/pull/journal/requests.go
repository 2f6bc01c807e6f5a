package journal

import (
	"slices"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// bbolt writes a changed leaf whole, and splits none of up to four keys, so it would write a large request again with each of
// its successors. Empty keys behind the request make it split at once: the request keeps the first of them, and the others begin
// the next leaf. Such a key is the number of the request and one byte. Nothing reads it.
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
	return deleteSpacers(requests, numberKey(number-1), 1) // they would keep a page to themselves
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
