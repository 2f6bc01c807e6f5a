package bolt_test

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func TestBoltPolicyRoom(t *testing.T) { storagetest.RunPolicyRoom(t, openNew) }

func TestBoltPolicyRoomRestarts(t *testing.T) {
	storagetest.RunDurablePolicyRoom(t, func(t testing.TB) (storagetest.Durable, func()) {
		path := filepath.Join(t.TempDir(), "holdmail.db")
		downgrade := func() {
			db, err := bbolt.Open(path, 0o600, nil)
			if err != nil {
				t.Fatal(err)
			}
			err = db.Update(func(tx *bbolt.Tx) error {
				head := tx.Bucket([]byte("holdmail"))
				return errors.Join(head.Delete([]byte("policies since")), head.Delete([]byte("checksum")))
			})
			if err := errors.Join(err, db.Close()); err != nil {
				t.Fatal(err)
			}
		}
		return storagetest.Durable{Open: func(t testing.TB, o storage.Options) storagetest.Engine { return open(t, path, o) }}, downgrade
	})
}

func TestAnEvictionIsLoggedWithoutItsOwner(t *testing.T) {
	var log strings.Builder
	c := clock.NewFake(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	o := storagetest.Options(c)
	o.Policies.Bytes = storage.PolicyRecordBytes
	s, err := bolt.OpenMemory(bolt.Options{Options: o, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, name := range []string{"did:cid:ann", "did:cid:bob"} {
		if err := s.Mailbox().SetPolicy(t.Context(), storage.PolicyScope{Recipient: name}, storage.PolicyRecord{Revision: 1}, storage.Source{}); err != nil {
			t.Fatal(err)
		}
		c.Advance(100 * 24 * time.Hour)
	}
	if got := log.String(); strings.Count(got, "evicted") != 1 || !strings.Contains(got, "policies=1") || strings.Contains(got, "did:") {
		t.Errorf("the log is %q, want one eviction and no DID", got)
	}
}
