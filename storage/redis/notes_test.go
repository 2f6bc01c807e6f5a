//go:build slow

package redis_test

import (
	"testing"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis"
)

func TestNoteChangesAreIncompleteAfterARemovalByAnOlderRelay(t *testing.T) {
	t.Parallel()
	e, r := shared(t, func(*storage.Options) {})
	if _, err := e.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{ann}, Note: []byte("note")}); err != nil {
		t.Fatal(err)
	}
	notes := e.Notes.(*redis.Mailbox)
	before, err := notes.NoteChanges(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	r.Do(t, "ZREMRANGEBYRANK", "holdmail:notes", 0, 0)
	if c, err := notes.NoteChanges(t.Context(), before.Version); c.Complete || err != nil {
		t.Errorf("NoteChanges = %+v, %v; want that they are incomplete", c, err)
	}
}
