package bolt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
	"github.com/holdmail/holdmail/storage/internal/ids"
)

func TestAChangedBodyIsNeitherDeliveredNorSalvaged(t *testing.T) {
	const sent, changed = "pay 100 euros", "pay 900 euros"
	for _, size := range []int{100, format.InlineBytes + 1, 2*format.PieceBytes + 100} {
		t.Run(fmt.Sprint(size, " bytes"), func(t *testing.T) {
			var delivery string
			raw := fileOf(t, func(s *Store) {
				body := append(make([]byte, size-len(sent)), sent...)
				s.mustAdd(t, body, "ann")
				delivery = s.mustDeliver(t, body, "hook")
			})
			path := writeStore(t, bytes.ReplaceAll(raw, []byte(sent), []byte(changed)))
			_, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(string) {})
			must(t, err)
			if _, err := openLater(t, path+".new", 0).Hooks().Sealed(t.Context(), delivery); !errors.Is(err, storage.ErrGone) {
				t.Errorf("the salvaged delivery: %v; want %v", err, storage.ErrGone)
			}

			s := openLater(t, path, 0)
			if _, err := s.Hooks().Sealed(t.Context(), delivery); !errors.Is(err, storage.ErrDamaged) {
				t.Errorf("the delivery: %v; want %v", err, storage.ErrDamaged)
			}
			var read error
			for m, err := range s.Mailbox().List(t.Context(), "ann", "") {
				must(t, err)
				_, read = m.Body.WriteTo(io.Discard)
			}
			if !errors.Is(read, storage.ErrDamaged) {
				t.Errorf("the message: %v; want %v", read, storage.ErrDamaged)
			}
		})
	}
}

// flip returns the file with one changed bit in the value of a key, or in the first value of a kind if key is nil. The
// file stays closed in order. ok is false behind the end of the value.
func flip(t *testing.T, raw []byte, k format.Kind, key []byte, at int) (_ []byte, ok bool) {
	raw = changeStore(t, raw, func(tx *bbolt.Tx) error {
		in, first, value := firstValue(inCopy(tx, k.Path))
		if key != nil {
			first, value = key, in.Get(key)
		}
		if ok = at < len(value); !ok {
			return nil
		}
		value = bytes.Clone(value)
		value[at] ^= 1 << (at % 8)
		return errors.Join(in.Put(first, value), tx.Bucket(format.HeadBucket).Put(format.ClosedKey, format.SequenceKey(uint64(tx.ID()))))
	})
	return raw, ok
}

// noticed reports whether a store with this file is refused, or Verify finds damage in it.
func noticed(t *testing.T, raw []byte) bool {
	t.Helper()
	s, err := openCopy(t, raw, smallOptions())
	if errors.Is(err, storage.ErrDamaged) || errors.Is(err, format.ErrNewer) {
		return true
	}
	must(t, err)
	defer s.Close()
	found, err := s.Verify(t.Context(), func(int64) {})
	must(t, err)
	return len(found.Damaged) > 0
}

func TestOneChangedBitIsFoundInEveryKind(t *testing.T) {
	raw := newEveryKind(t, 1)
	if noticed(t, raw) {
		t.Fatal("the whole file has damage")
	}
	for _, k := range format.Kinds() {
		keys := [][]byte{nil}
		if k.Role == format.AboutStore {
			keys = [][]byte{format.SchemaKey, format.SecretKey, format.ClockKey, format.TotalsKey, format.HookTotalsKey, format.ComputersKey, format.PoliciesSinceKey, format.HeadSumKey}
		}
		for _, key := range keys {
			for at := 0; ; at += 1 + at/sized(1, 8) { // most often in the first bytes, which say what follows
				damaged, ok := flip(t, raw, k, key, at)
				if !ok && at == 0 {
					t.Errorf("the %s have no value %s", k.Name, key)
				}
				if !ok || bytes.Equal(k.Path.Last(), format.NoteBucket) && at > 32 { // the rest is the room to grow
					break
				}
				if !noticed(t, damaged) {
					t.Errorf("nobody notices a changed bit in byte %d of the %s %s", at, k.Name, key)
				}
			}
		}
	}
}

func TestADamagedPolicyCanBeReplacedAndRemoved(t *testing.T) {
	raw := newEveryKind(t, 1)
	owner, other := storage.PolicyScope{Recipient: "owner0"}, storage.PolicyScope{Recipient: "other"}
	for _, document := range []string{"", "new", "longer than the damaged one"} {
		for _, at := range []int{7, 8, format.PolicyHeadBytes} { // the revision, the mark of the checksum, and the document
			damaged, _ := flip(t, raw, format.KindOf(format.PolicyBucket), nil, at)
			s := mustOpenCopy(t, damaged)
			defer s.Close()
			must(t, s.setPolicy(t, other.Recipient, 1, "whole"))
			got, err := s.Mailbox().Policies(t.Context(), owner, other)
			if !errors.Is(err, storage.ErrDamaged) || len(got) != 2 || got[0].Document != nil || string(got[1].Document) != "whole" {
				t.Fatalf("Policies = %v, %v; want only the whole one, and %v", got, err, storage.ErrDamaged)
			}
			must(t, s.setPolicy(t, owner.Recipient, 5, document))
			if got, err := s.Mailbox().Policies(t.Context(), owner); err != nil || got[0].Revision != 5 || string(got[0].Document) != document {
				t.Errorf("after the change, Policies = %v, %v; want %q", got, err, document)
			}
			if _, damaged := mustCheck(t, s); len(damaged) > 0 {
				t.Errorf("after the change, Check finds %q", damaged)
			}
		}
	}
}

func TestADamagedPolicyIsNotMigrated(t *testing.T) {
	damaged, _ := flip(t, newEveryKind(t, 1), format.KindOf(format.PolicyBucket), nil, format.PolicyHeadBytes)
	s := mustOpenCopy(t, damaged)
	defer s.Close()
	var last error
	for _, last = range s.Transfer().Policies(t.Context()) {
	}
	if !errors.Is(last, storage.ErrDamaged) {
		t.Errorf("Policies ends with %v, want %v", last, storage.ErrDamaged)
	}
}

// The body has a checksum of its own, and is worth more than the time of its arrival.
func TestMailWithADamagedTimeIsDeliveredAndSalvaged(t *testing.T) {
	raw, _ := flip(t, newEveryKind(t, 1), format.KindOf(format.LogBucket), nil, 16)
	wantMail(t, mustOpen(t, writeStore(t, raw), everyKindOptions()), "owner0", []byte("mail"))
	if counts, lost := salvageFile(t, raw); counts[0].Records != 2 || len(lost) != 1 {
		t.Errorf("Salvage has copied %v and lost %q; want both messages, and one line", counts[0], lost)
	}
}

func TestADamagedHookCanBeRegisteredAgain(t *testing.T) {
	raw, _ := flip(t, newEveryKind(t, 2), format.KindOf(format.RegistrationBucket), nil, 0)
	s := mustOpenCopy(t, raw)
	defer s.Close()
	home := s.Hooks().Of(storage.Computer{1})
	left, err := home.Registered(t.Context())
	if len(left) != 1 || err != nil {
		t.Fatalf("%d hooks are registered, %v; want the whole one", len(left), err)
	}
	must(t, home.Register(t.Context(), left))
	if _, damaged := mustCheck(t, s); len(damaged) > 0 {
		t.Errorf("after Register, Check finds %q", damaged)
	}
}

// With a clock that is far ahead, the next deposit would remove all mail as expired.
func TestADamagedClockExpiresNoMail(t *testing.T) {
	raw, _ := flip(t, newEveryKind(t, 1), format.KindOf(format.HeadBucket), format.ClockKey, 3)
	path := writeStore(t, raw)
	if _, err := Open(path, everyKindOptions()); !errors.Is(err, storage.ErrDamaged) {
		t.Fatalf("Open = %v, want %v", err, storage.ErrDamaged)
	}
	_, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(string) {})
	must(t, err)
	wantMail(t, mustOpen(t, path+".new", everyKindOptions()), "owner0", []byte("mail"))
}

func TestACommitDoesNotHideADamagedHead(t *testing.T) {
	bothWays(t, testACommitDoesNotHideADamagedHead)
}

func testACommitDoesNotHideADamagedHead(t *testing.T, o Options) {
	o.Clock = everyKindOptions().Clock
	s := mustOpen(t, writeStore(t, newEveryKind(t, 1)), o)
	s.beginOverlay(t)
	s.commitOverlay(t)
	_, err := s.file.Space().File().WriteAt(bytes.ReplaceAll(s.Crash(t), s.names.Secret[:], make([]byte, ids.SecretBytes)), 0)
	must(t, err)
	s.mustAdd(t, []byte("new"), "ann")
	s.wantOverlay(t)
	if _, damaged := mustCheck(t, s); len(damaged) != 1 {
		t.Errorf("Check finds %q, want the head", damaged)
	}
}

// Version 8 has checksums. The values of version 7 lack them, and can still be read and changed.
func TestOpenVersion8(t *testing.T) {
	for _, name := range []string{"version7-closed", "version7-crashed", "version8-closed", "version8-crashed"} {
		t.Run(name, func(t *testing.T) {
			path, scope := unpack(t, name+".db.gz", t.TempDir()), storage.PolicyScope{Recipient: "dan", Persona: "work"}
			s := mustOpen(t, path, everyKindOptions())
			if live, err := s.Challenges().Consume(t.Context(), "kept"); live != strings.HasSuffix(name, "closed") || err != nil {
				t.Errorf("the challenge is live: %v, %v", live, err)
			}
			if p, err := s.Mailbox().Policies(t.Context(), scope); err != nil || p[0].Revision != 1 || string(p[0].Document) != "policy" {
				t.Errorf("the policy is %+v, %v", p, err)
			}
			must(t, s.Mailbox().SetPolicy(t.Context(), scope, storage.PolicyRecord{Revision: 2}, storage.Source{}))
			id := s.noteIDs(t)[0]
			s.mustSettle(t, id, storage.Settlement{From: []byte("note"), Note: []byte("changed")})
			s.mustRemove(t, "bob", listIDs(t, s, "bob"))
			must(t, s.Close())

			s = mustOpen(t, path, everyKindOptions())
			if e, err := s.Mailbox().Noted(t.Context(), id); err != nil || string(e.Note) != "changed" {
				t.Errorf("the note is %q, %v", e.Note, err)
			}
			found, err := s.Verify(t.Context(), func(int64) {})
			if err != nil || len(found.Damaged) > 0 || found.Held.Messages != 4 {
				t.Errorf("Verify = %+v, %v; want 4 messages and no damage", found, err)
			}
			if hooks, err := s.Hooks().Of(storage.Computer{1}).Registered(t.Context()); len(hooks) != 1 || err != nil {
				t.Errorf("%d hooks are registered, %v; want 1", len(hooks), err)
			}
		})
	}
}

// withoutAWholeHead returns the path of a store in which both states have a changed bit in a value of the head.
func withoutAWholeHead(t *testing.T, key []byte, at int) string {
	raw, _ := flip(t, newEveryKind(t, 1), format.KindOf(format.HeadBucket), key, at)
	return writeStore(t, changeStore(t, raw, func(*bbolt.Tx) error { return nil }))
}

func TestSalvageTrustsNoClockOrVersionOfADamagedHead(t *testing.T) {
	for key, at := range map[string]int{string(format.ClockKey): 3, string(format.SchemaKey): 0} {
		t.Run(key, func(t *testing.T) {
			path := withoutAWholeHead(t, []byte(key), at)
			var lost string
			_, err := Salvage(t.Context(), path, path+".new", everyKindOptions(), func(what string) { lost += what })
			must(t, err)
			wantMail(t, mustOpen(t, path+".new", everyKindOptions()), "owner0", []byte("mail"))
			if !strings.Contains(lost, "mail expires late") {
				t.Errorf("Salvage has lost %q, want the age", lost)
			}
		})
	}
}
