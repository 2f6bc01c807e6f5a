//go:build slow

package redis_test

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// One strange message must not end the deposits of everybody when it expires.
func TestStrangeIDsOfOtherWritersExpire(t *testing.T) {
	t.Parallel()
	now := clock.NewFake(time.Now())
	e, r := shared(t, func(o *storage.Options) { o.Clock = now })
	strange := []string{"", " ", "7", "7 ann", "an id", "new\nline"}
	for _, id := range strange {
		r.Do(t, "SET", "didcomm:msg:ann:"+id, `{"id":"","envelope":"mail","received":""}`, "EX", 60)
		r.Do(t, "SADD", "didcomm:inbox:ann", id)
	}
	if ids, _ := mail(t, e, "ann"); !slices.Equal(ids, strange) {
		t.Errorf("the mailbox has %q; want %q", ids, strange)
	}
	now.Advance(2 * time.Minute)
	deposit(t, e, "mail", "bob")
	if totals, err := e.Ledger.Recount(t.Context()); totals.Messages != 1 || err != nil {
		t.Errorf("after the expiry there are %+v, %v; want 1 message", totals, err)
	}
}

// With HOLDMAIL_REDIS_EVICTION=accept, the server may delete a part of the index.
func TestMissingIndexOfAMailboxHarmsNoOther(t *testing.T) {
	t.Parallel()
	now := clock.NewFake(time.Now())
	e, r := shared(t, func(o *storage.Options) { o.Clock = now })
	deposit(t, e, "mail", ann)
	r.Do(t, "DEL", "holdmail:copies:"+ann)
	now.Advance(redistest.ReferenceTTL * time.Second)
	deposit(t, e, "mail", "bob")
}

// The outbox has a copy of its own, so an envelope is sent on although its owner has removed the other one.
func TestNotedEnvelopeIsReadAfterTheReferenceServiceHasRemovedACopy(t *testing.T) {
	t.Parallel()
	e, r := shared(t, nil)
	ids, err := e.Mail.Add(t.Context(), storage.Envelope{Recipients: []string{ann, "outbox " + ann}, Body: []byte("mail"), Note: []byte("note")})
	if err != nil {
		t.Fatal(err)
	}
	r.Remove(t, ann, ids[0])
	for range 20 {
		for n, err := range e.Notes.Notes(t.Context(), "") {
			if err != nil {
				t.Fatal(err)
			}
			if _, err := n.Body.WriteTo(io.Discard); err != nil {
				t.Fatalf("reading the envelope: %v", err)
			}
		}
	}
}

func TestServerClockThatGoesBack(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	a, b := peers(t, s), peers(t, s)
	future := time.Now().Add(24 * time.Hour).UnixMilli()
	s.Do(t, "SET", "holdmail:turn:ann", future, "PX", 48*3600*1000)
	if wait, done, err := a.TakeTurn(t.Context(), "ann", 0, time.Minute); wait > time.Minute || done || err != nil {
		t.Errorf("TakeTurn = %v, %v, %v", wait, done, err)
	}
	if held, err := a.Hold(t.Context(), "lock", time.Minute); !held || err != nil {
		t.Fatal(held, err)
	}
	s.Do(t, "PEXPIREAT", "holdmail:lock:lock", future)
	if held, err := b.Hold(t.Context(), "lock", time.Minute); !held || err != nil {
		t.Errorf("Hold = %v, %v", held, err)
	}
}
