package boltfile_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/guard"
	"github.com/holdmail/holdmail/storage/bolt/pages"
)

// The files that each command is tested against are in appliance/internal/tests/e2e. This table has the errors with a whole file.
func TestTheVerdictOnAWholeFileFollowsFromTheError(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	db, err := boltfile.Open(path, bbolt.Options{PageSize: pages.Size})
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		head, err := tx.CreateBucket([]byte("holdmail-ledger"))
		if err != nil {
			return err
		}
		return head.Put([]byte("schema"), []byte{2})
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
	failed := func(errno syscall.Errno) error { return &fs.PathError{Op: "read", Path: path, Err: errno} }
	for _, tt := range []struct {
		cause   error
		fault   boltfile.Fault // 0 for no verdict
		lasting bool
	}{
		{fmt.Errorf("a checksum is wrong: %w", storage.ErrDamaged), boltfile.Damaged, true},
		{fmt.Errorf("page 7: %w: %w", storage.ErrDamaged, failed(syscall.EIO)), boltfile.BadDisk, true},
		{fmt.Errorf("page 7: %w: %w", storage.ErrDamaged, failed(syscall.EBADMSG)), boltfile.BadDisk, true},
		{fmt.Errorf("a fault: %w: %w", storage.ErrUnavailable, storage.ErrDamaged), boltfile.BadDisk, false},
		{berrors.ErrInvalid, boltfile.BadDisk, false},
		{failed(syscall.EIO), boltfile.BadDisk, false},
		{failed(syscall.EROFS), boltfile.BadDisk, true},
		{failed(syscall.ENOSPC), boltfile.BadDisk, false},
		{errors.New("truncate: truncate journal: there is not enough space"), boltfile.BadDisk, false}, // Windows
		{syscall.ENOLCK, boltfile.BadDisk, false},
		{syscall.ENODEV, boltfile.BadDisk, true},
		{failed(syscall.EACCES), 0, false},
		{guard.TooLarge{Bytes: 2560 << 20}, boltfile.TooLarge, true},
		{syscall.ENOMEM, 0, false},
		{context.Canceled, 0, false},
	} {
		err := boltfile.Judge(t.Context(), path, boltfile.Journal, tt.cause)
		got := &boltfile.Verdict{}
		errors.As(err, &got)
		if got.Fault != tt.fault || got.Lasting != tt.lasting || !errors.Is(err, tt.cause) {
			t.Errorf("%v becomes %v (fault %d, lasting %v); want fault %d, lasting %v, and the cause in it", tt.cause, err, got.Fault, got.Lasting, tt.fault, tt.lasting)
		}
		// Its owner might remove a journal that is called damaged.
		if strings.Contains(err.Error(), "damaged") != (tt.fault == boltfile.Damaged) {
			t.Errorf("%v becomes %v; want a word of damage only for damage", tt.cause, err)
		}
	}
}
