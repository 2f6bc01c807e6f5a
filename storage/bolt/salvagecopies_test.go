package bolt

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
)

func TestSalvageCopiesARecordWithAWrongFlagForSharing(t *testing.T) {
	raw := fileOf(t, func(s *Store) {
		for range 2 {
			s.mustAdd(t, letter(3), "ann")
			s.mustDeliver(t, letter(3), "hook")
		}
	})
	for _, bucket := range [][]byte{logBucket, hookLogBucket} {
		path := writeStore(t, flipFirst(t, raw, bucket, 0, flagShared))
		var lost []string
		done, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(what string) { lost = append(lost, what) })
		if err != nil || done.Held.Messages != 2 || done.Deliveries.Deliveries != 2 || len(lost) != 1 {
			t.Errorf("%s: Salvage = %+v, %v, and lost %q; want everything, and one line", bucket, done, err, lost)
		}
	}
}

func TestSalvageNamesADeliveryWithoutAHook(t *testing.T) {
	raw := fileOf(t, func(s *Store) { s.mustDeliver(t, letter(3), "hook") })
	raw = flipFirst(t, flipFirst(t, raw, hookLogBucket, 0, flagShared), hookLogBucket, 16, 1)
	if _, lost := salvageFile(t, raw); len(lost) != 1 || !strings.HasPrefix(lost[0], "delivery ") {
		t.Errorf("Salvage has lost %q, want the delivery", lost)
	}
}

// flipEntryKey returns the file with a changed bit in the key of ann's first entry.
func flipEntryKey(t *testing.T, raw []byte, at int) []byte {
	return changeStore(t, raw, func(tx *bbolt.Tx) error {
		index, key := tx.Bucket(mailIndexBucket), entryKey(ownerOf("ann"), sequenceKey(1))
		wrong, value := bytes.Clone(key), bytes.Clone(index.Get(key))
		wrong[at] ^= 4
		return errors.Join(index.Delete(key), index.Put(wrong, value))
	})
}

func TestSalvageCopiesMailThatTheIndexAndTheRecordDisagreeAbout(t *testing.T) {
	for _, to := range [][]string{{"ann"}, {"ann", "bob"}} {
		var want map[string][]byte
		raw := fileOf(t, func(s *Store) {
			s.mustAdd(t, letter(1), to...)
			s.mustAdd(t, letter(2), "cid")
			want = held(t, s)
		})
		files := map[string][]byte{"sequence in the index": flipEntryKey(t, raw, 39), "owner in the index": flipEntryKey(t, raw, 5)}
		if len(to) == 1 {
			files["owner in the record"] = flipFirst(t, raw, logBucket, recordHead+8, 1)
		}
		for name, damaged := range files {
			got, lost := mustSalvage(t, writeStore(t, damaged))
			namesLoss := slices.ContainsFunc(lost, func(line string) bool { return strings.HasPrefix(line, "message ") })
			if !maps.EqualFunc(got, want, bytes.Equal) || len(lost) == 0 || namesLoss {
				t.Errorf("%s, for %s: %d of %d messages, and lost %q", name, to, len(got), len(want), lost)
			}
		}
	}
}

func TestSalvageNamesALostMessageBesideOneThatItRecovers(t *testing.T) {
	var id string
	raw := fileOf(t, func(s *Store) {
		s.mustAdd(t, letter(1), "ann")
		id = s.mustAdd(t, letter(2), "ann")[0]
	})
	raw = changeStore(t, flipEntryKey(t, raw, 39), func(tx *bbolt.Tx) error { return tx.Bucket(logBucket).Put(sequenceKey(2), []byte("cut")) })
	if got, lost := mustSalvage(t, writeStore(t, raw)); len(got) != 1 || len(lost) != 2 || lost[1] != "message "+id {
		t.Errorf("%d messages, and lost %q; want 1, the entry, and message %s", len(got), lost, id)
	}
}
