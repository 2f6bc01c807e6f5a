//go:build slow

package redis_test

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func openTransfer(t *testing.T) (*redistest.Server, storagetest.Engine, *redis.Transfer) {
	t.Parallel()
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	e := open(t, server, storagetest.Options(clock.System{}))
	return server, e, e.Transfer.(*redis.Transfer)
}

func lastError[T storage.KeptEnvelope | storage.CopiedEnvelope | storage.KeptPolicy](all iter.Seq2[T, error]) (err error) {
	for _, err = range all {
	}
	return err
}

func envelopeFor(recipient string, position uint64) storage.ReadEnvelope {
	return storage.ReadEnvelope{Content: []byte("mail"),
		Position: position, Left: time.Hour, Copies: []storage.KeptCopy{{ID: fmt.Sprint(position), Recipient: recipient}}}
}

// A migration removes at the source what the target has confirmed, and at the target what the source has not listed.
func TestNoStepOfATransferSucceedsWithoutTheServer(t *testing.T) {
	server, _, transfer := openTransfer(t)
	server.Kill(t)
	ctx, from, e := t.Context(), storage.Origin{1}, envelopeFor("ann", 1)
	_, errOrigin := transfer.Origin(ctx)
	_, errHooks := transfer.Registrations(ctx)
	for name, err := range map[string]error{
		"Origin":           errOrigin,
		"Registrations":    errHooks,
		"Envelopes":        lastError(transfer.Envelopes(ctx)),
		"Policies":         lastError(transfer.Policies(ctx)),
		"Copied":           lastError(transfer.Copied(ctx, from)),
		"Copy":             transfer.Copy(ctx, from, []storage.ReadEnvelope{e}),
		"Update":           transfer.Update(ctx, from, []storage.KeptEnvelope{e.KeptEnvelope}),
		"SetPolicy":        transfer.SetPolicy(ctx, storage.KeptPolicy{}),
		"AddDelivery":      transfer.AddDelivery(ctx, storage.Delivery{}, time.Hour),
		"AddRegistrations": transfer.AddRegistrations(ctx, []storage.Registration{{}}),
		"BeginRemoval":     transfer.BeginRemoval(ctx, from),
		"Discard":          transfer.Discard(ctx, []storage.KeptEnvelope{e.KeptEnvelope}),
		"Clear":            transfer.Clear(ctx),
		"EndRemoval":       transfer.EndRemoval(ctx, from),
	} {
		if !errors.Is(err, storage.ErrUnavailable) {
			t.Errorf("%s = %v; want %v", name, err, storage.ErrUnavailable)
		}
	}
}

func TestATransferRefusesWhatJSONCannotHold(t *testing.T) {
	_, _, transfer := openTransfer(t)
	body := envelopeFor("ann", 1)
	body.Content = []byte("\xff")
	for _, e := range []storage.ReadEnvelope{body, envelopeFor("\xff", 2)} {
		if err := transfer.Copy(t.Context(), storage.Origin{1}, []storage.ReadEnvelope{e}); err == nil {
			t.Errorf("Copy of %q for %q = nil; want an error", e.Content, e.Copies[0].Recipient)
		}
	}
}

func TestATransferListsWholeEnvelopesOrFails(t *testing.T) {
	server, _, transfer := openTransfer(t)
	var all []storage.ReadEnvelope
	for i := range uint64(70) { // a call describes 200 copies, and so would end within an envelope
		e := envelopeFor("ann", i+1)
		e.Copies = append(e.Copies, storage.KeptCopy{ID: fmt.Sprint("b", i), Recipient: "bob"}, storage.KeptCopy{ID: fmt.Sprint("c", i), Recipient: "cid"})
		all = append(all, e)
	}
	if err := transfer.Copy(t.Context(), storage.Origin{1}, all); err != nil {
		t.Fatal(err)
	}
	for e, err := range transfer.Envelopes(t.Context()) {
		if len(e.Copies) != 3 || err != nil {
			t.Errorf("envelope %d has %d copies, %v; want 3", e.Position, len(e.Copies), err)
		}
	}
	var err error
	for _, err = range transfer.Envelopes(t.Context()) {
		server.Kill(t)
	}
	if !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("a list that loses its server ends with %v; want %v", err, storage.ErrUnavailable)
	}
}

func TestATransferClearsNothingThatWasNotSaved(t *testing.T) {
	_, e, transfer := openTransfer(t)
	scope := storage.PolicyScope{Recipient: "ann"}
	if err := e.Policies.SetPolicy(t.Context(), scope, storage.PolicyRecord{Revision: 1, Document: []byte("policy")}, storage.Source{}); err != nil {
		t.Fatal(err)
	}
	if _, err := transfer.ClearAfter(t.Context(), nil, func() error { return io.EOF }); !errors.Is(err, io.EOF) {
		t.Errorf("ClearAfter = %v; want %v", err, io.EOF)
	}
	if got, err := e.Policies.Policies(t.Context(), scope); err != nil || got[0].Revision != 1 {
		t.Errorf("the policies are %+v, %v; want revision 1", got, err)
	}
}

// The mail of the reference service is found only by its keys.
func TestATransferFailsIfItCannotListTheKeys(t *testing.T) {
	server, _, transfer := openTransfer(t)
	server.Reference(t).Add(t, "ann", "mail")
	server.Do(t, "ACL", "SETUSER", "default", "-scan")
	if errList, errClear := lastError(transfer.Envelopes(t.Context())), transfer.Clear(t.Context()); errList == nil || errClear == nil {
		t.Errorf("Envelopes ends with %v, and Clear = %v; want two errors", errList, errClear)
	}
}

func TestATransferListsMoreCopiesThanItKeepsInMemory(t *testing.T) {
	_, _, transfer := openTransfer(t)
	var all []storage.ReadEnvelope
	for i := range uint64(7200) { // copy 50,000 is within an envelope
		e := envelopeFor("ann", i+1)
		for c := range 6 {
			e.Copies = append(e.Copies, storage.KeptCopy{ID: fmt.Sprint(i, "-", c), Recipient: fmt.Sprint("bob", c)})
		}
		all = append(all, e)
	}
	if err := transfer.Copy(t.Context(), storage.Origin{1}, all); err != nil {
		t.Fatal(err)
	}
	listed := 0
	for e, err := range transfer.Envelopes(t.Context()) {
		if len(e.Copies) != 7 || err != nil {
			t.Fatalf("envelope %d has %d copies, %v; want 7", e.Position, len(e.Copies), err)
		}
		listed++
	}
	if listed != len(all) {
		t.Errorf("%d envelopes are listed; want %d", listed, len(all))
	}
}

func TestATransferDistrustsAListAcrossARestart(t *testing.T) {
	server, _, transfer := openTransfer(t)
	server.Reference(t).Add(t, "ann", "mail")
	var err error
	for _, err = range transfer.Envelopes(t.Context()) {
		if err == nil {
			server.Kill(t)
			server.Start(t)
			redistest.WaitFor(t, "the store does not connect again", func() bool {
				_, err := transfer.Origin(t.Context())
				return err == nil
			})
		}
	}
	if !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("the list ends with %v; want %v", err, storage.ErrUnavailable)
	}
}

func TestATransferCopiesNoPolicyWithADamagedKey(t *testing.T) {
	server, _, transfer := openTransfer(t)
	server.Do(t, "HSET", "holdmail:policies", "abcd", "{}")
	if err := lastError(transfer.Policies(t.Context())); !errors.Is(err, storage.ErrDamaged) {
		t.Errorf("Policies ends with %v; want %v", err, storage.ErrDamaged)
	}
}
