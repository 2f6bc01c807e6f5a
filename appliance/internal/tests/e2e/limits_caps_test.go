package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
)

// TestRemoveFreesSpaceAtEveryCap fills a relay up to each of its caps. It refuses
// further deposits with 429. A removal works, and frees exactly the space of the
// message.
func TestRemoveFreesSpaceAtEveryCap(t *testing.T) {
	t.Parallel()
	const small = "ARCHON_DIDCOMM_UPLOAD_LIMIT=8kb"
	for _, engine := range []string{"bolt", "memory"} {
		for _, tt := range []struct {
			name    string
			env     []string
			full    int  // deposits of 4 KiB that fit
			spread  bool // over two mailboxes
			inBytes bool // the cap counts bytes
		}{
			{"bytes of a mailbox", []string{small, "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=32768"}, 8, false, true},
			{"bytes in all", []string{small, "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=32768", "ARCHON_DIDCOMM_MAX_TOTAL_BYTES=54614"}, 10, true, true}, // new owners get three quarters: 40960
			{"messages of a mailbox", []string{"HOLDMAIL_MAX_RECIPIENT_MESSAGES=8"}, 8, false, false},
			{"messages in all", []string{"HOLDMAIL_MAX_RECIPIENT_MESSAGES=8", "HOLDMAIL_MAX_MESSAGES=10"}, 10, true, false},
		} {
			t.Run(engine+"/"+tt.name, func(t *testing.T) {
				t.Parallel()
				r := startRelay(t, append(tt.env, "ARCHON_DIDCOMM_DB="+engine)...)
				ann, bob := newWallet(t), newWallet(t)
				last := ann
				var oldest string
				for n := range tt.full {
					if tt.spread && n >= tt.full/2 {
						last = bob
					}
					id := mustDeposit(t, r, envelope(4096, fmt.Sprint(n), last))
					if n == 0 {
						oldest = id
					}
				}
				next := envelope(4096, "one more", last)
				mustBeOverCap(t, r, next)
				mustBeOverCap(t, r, envelope(800, "even a small one", last))
				if removed, err := r.remove(ann, oldest); removed != 1 || err != nil {
					t.Fatalf("acknowledging at the cap: removed %d, %v", removed, err)
				}
				if tt.inBytes {
					mustBeOverCap(t, r, envelope(4097, "a byte too long", last))
				}
				mustDeposit(t, r, next)
				mustBeOverCap(t, r, envelope(800, "full again", last))
			})
		}
		t.Run(engine+"/challenges", func(t *testing.T) {
			t.Parallel()
			removeFreesChallenges(t, startRelay(t, "ARCHON_DIDCOMM_MAX_CHALLENGES=3", "ARCHON_DIDCOMM_DB="+engine))
		})
	}
}

func removeFreesChallenges(t *testing.T, r *relay) {
	w := newWallet(t)
	id := mustDeposit(t, r, envelope(800, "waiting", w))
	live := []string{challenge(t, r), challenge(t, r), challenge(t, r)}
	for _, c := range live {
		var no *refusal
		if _, err := r.challenge(); !errors.As(err, &no) || no.Status != http.StatusTooManyRequests {
			t.Errorf("a challenge above the ceiling: %v, want 429", err)
		}
		if _, err := r.removeWith(w, c, id); err != nil {
			t.Errorf("acknowledging at the ceiling: %v", err)
		}
		challenge(t, r)
	}
}

// mustDeposit deposits an envelope for one wallet and returns the id of the
// message.
func mustDeposit(t testing.TB, r *relay, packed []byte) string {
	t.Helper()
	ids, err := r.deposit(packed)
	if err != nil || len(ids) != 1 {
		t.Fatalf("depositing %d bytes: ids %v, %v\n%s", len(packed), ids, err, r.log)
	}
	return ids[0]
}

func mustBeOverCap(t testing.TB, r *relay, packed []byte) {
	t.Helper()
	var no *refusal
	if _, err := r.deposit(packed); !errors.As(err, &no) || no.Status != http.StatusTooManyRequests {
		t.Fatalf("depositing %d bytes at the cap: %v, want 429", len(packed), err)
	}
}
