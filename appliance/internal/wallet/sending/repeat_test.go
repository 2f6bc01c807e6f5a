package sending

import (
	"context"
	"crypto/sha256"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestWhichTextsAreRepeats(t *testing.T) {
	// A step is a text for Ben, with + for --again, or one of: off, on, read, and cat for a message to Cat.
	for _, tt := range []struct{ name, steps, want string }{
		{"a retry", "off hot hot on hot", "hot"},
		{"alarm, all clear, alarm", "off hot cool hot on read", "hot cool hot"},
		{"the second alarm can be repeated", "off hot cool hot hot on hot", "hot cool hot"},
		{"a new message ends the repeat", "off hot on cool hot", "hot cool hot"},
		{"a confirmation ends the repeat", "off hot on read hot", "hot hot"},
		{"a batch is no repeat", "off a b on a b", "a b a b"},
		{"a message to another ends none", "off hot cat hot on read", "hot"},
		{"--again while the text waits", "off hot hot+ hot+ on read", "hot hot hot"},
		{"--again after the text has left", "off hot on read hot+", "hot hot"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u := newUser(t, deadRelay)
			ben := u.meet(t, "ben")
			u.meet(t, "cat")
			for step := range strings.FieldsSeq(tt.steps) {
				switch step {
				case "off":
					ben.answer.Store(relayOff)
				case "on":
					ben.answer.Store(stored)
				case "read":
					retryAll(t, Send{LetterFlags: u.LetterFlags})
				case "cat":
					u.send(t, "cat", "hello")
				default:
					s := Send{"ben", new(string), u.LetterFlags}
					*s.Text, s.Again = strings.CutSuffix(step, "+")
					wallettest.WantTemporary(t, run(t, s), ben.answer.Load() == relayOff)
				}
			}
			want := strings.Fields(tt.want)
			for i, m := range ben.take(t, len(want)) {
				if got, _ := m.Text(); got != want[i] {
					t.Errorf("message %d is %q, want %q", i+1, got, want[i])
				}
			}
			mail, _ := u.Inbox()
			if copies, err := sent.In(string(mail)).List(u.self(t).DID(), ben.DID()); len(copies) != len(want) {
				t.Errorf("%d copies, %v; want %d", len(copies), err, len(want))
			}
		})
	}
}

func TestAReplyWithAgainIsNoRepeat(t *testing.T) {
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	u.receive(t, ben, "id", "", true)
	u.Again = true
	ben.answer.Store(relayOff)
	wallettest.WantTemporary(t, u.reply(t, 1), true)
	ben.answer.Store(stored)
	wallettest.WantError(t, u.reply(t, 1), "")
	ben.take(t, 2)
}

func TestTheWarningOfARepeatNamesAgain(t *testing.T) {
	u := newUser(t, deadRelay)
	ben := u.meet(t, "ben")
	ben.answer.Store(relayOff)
	wallettest.WantTemporary(t, run(t, Send{"ben", new("hot"), u.LetterFlags}), true)
	ben.answer.Store(stored)
	wallettest.WantSaid(t, u.send(t, "ben", "hot"), "--again")
}

func TestALetterThatWasOvertakenIsNotRepeated(t *testing.T) {
	p := newPenPals(t, mailboxFull)
	p.sendLater(t, 10)
	p.theirs.answer.Store(stored)
	wallettest.WantError(t, run(t, p.letter(1)), "")
	wallettest.WantError(t, run(t, p.letter(10)), "")
	p.wantPosts(t, 10, 1, 10, 10)
	if marks, _ := filepath.Glob(filepath.Join(string(outbox.In(p.Mail)), "*.followed")); len(marks) > 0 {
		t.Errorf("the marks %q stay", marks)
	}
}

func TestAHalfFinishedUploadIsRepeatedUnlessAnotherMustFollowIt(t *testing.T) {
	u, video, text, other := newUploading(t, 1), album("video", 9), Draft{Text: "hi"}, album("other", 9)
	u.leaveUpload(t, video, 7)
	u.makeLarge(t)
	wallettest.WantError(t, u.send(t, text), "")
	wallettest.WantError(t, u.send(t, video), "")
	u.want(t, "t"+"gppl", text, video)

	u.leaveUpload(t, video, 7)
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, other), true)
	u.answerAll(answer{})
	wallettest.WantError(t, u.send(t, video), "")
	u.want(t, "g"+"gppl"+"ww", video, other, video)
}

func TestARepeatThatWaitsForARunningTrySendsNothingAfterIt(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 3)
	u.leaveUpload(t, d, 1)
	o, err := u.writer().address(t.Context(), contacts.Contact{DID: u.owner.DID()})
	wallettest.WantError(t, err, "")
	o.hashed = d.fingerprint(outbox.Labels{})
	o.locate(u.retrier())
	wallettest.WantError(t, u.sendWaiting(t), "")
	o.slot, err = o.at.box.Lock(o.at.ID)
	wallettest.WantError(t, err, "")
	defer o.slot.Unlock()
	wallettest.WantError(t, o.prepare(t.Context(), u.retrier()), "")
	wallettest.WantError(t, o.try(t.Context()).err, "")
	u.want(t, "gppl", d)
}

// TestTheOutboxKeepsItsPromisesForRepeats compares random histories of texts with a model: a send is a repeat if it equals
// an interrupted message, or the newest one while that waits. Every other send arrives.
func TestTheOutboxKeepsItsPromisesForRepeats(t *testing.T) {
	u := newUploading(t, 1)
	wallettest.Printed(t, func() error {
		rapid.Check(t, func(rt *rapid.T) {
			u.Mail = t.TempDir()
			u.take()
			want, isInterrupted, waiting := map[string]int{}, map[string]bool{}, ""
			for range rapid.IntRange(2, 8).Draw(rt, "steps") {
				text := rapid.SampledFrom([]string{"hot", "cool", "read"}).Draw(rt, "text")
				if text == "read" {
					u.answerAll(answer{})
					u.retrier().RetryAll(t.Context(), false)
					waiting = ""
					continue
				}
				line := rapid.SampledFrom([]string{"down", "up", "unconfirmed", "interrupt"}).Draw(rt, "line")
				ctx, interrupt := context.WithCancel(t.Context())
				u.answerWith(func(request) answer {
					if line == "interrupt" {
						interrupt()
					}
					return map[string]answer{"down": relayOff, "unconfirmed": {status: -relayOff.status}, "interrupt": {status: -relayOff.status}}[line]
				})
				u.sendDraft(ctx, Draft{Text: text})
				interrupt()
				hasWaited := waiting == text && !isInterrupted[text]
				if !hasWaited && !isInterrupted[text] {
					want[text]++
				}
				isInterrupted[text], waiting = line == "interrupt" && !hasWaited, text
				if line == "up" || isInterrupted[text] {
					waiting = ""
				}
			}
			u.answerAll(answer{})
			u.retrier().RetryAll(t.Context(), false)
			for text := range isInterrupted {
				if isInterrupted[text] {
					u.sendDraft(t.Context(), Draft{Text: text})
				}
			}
			got, seen := map[string]int{}, map[[sha256.Size]byte]bool{}
			_, arrivals := u.take()
			for _, m := range arrivals {
				if !seen[m.digest] {
					seen[m.digest] = true
					got[m.text]++
				}
			}
			if !maps.Equal(got, want) {
				rt.Fatalf("the recipient sees %v, want %v", got, want)
			}
		})
		return nil
	})
}
