package sending

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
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

func TestAHalfFinishedUploadIsResumedByItsRepeatUnlessAnotherMustFollowIt(t *testing.T) {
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
	stalled, release := u.stall(t)
	repeat := u.Send
	repeat.Notify = func(n notice.Notice) error {
		if strings.Contains(n.Text, "waiting for it") {
			release()
		}
		return nil
	}
	command(t, func(ctx context.Context) error {
		var meanwhile sync.WaitGroup
		defer meanwhile.Wait()
		meanwhile.Go(func() {
			<-stalled
			wallettest.WantError(t, repeat.sendDraft(ctx, d), "")
		})
		return u.retrier().SendWaiting(ctx)
	})
	u.want(t, "gppl", d)
}

// TestTheOutboxKeepsItsPromisesForRepeats compares random histories of texts with a model:
//
//   - After a confirmed send, its text is the last that the recipient has seen.
//   - A send that equals the newest message, while that is unconfirmed, shows nothing twice.
//   - Every other send that is confirmed or waits arrives.
func TestTheOutboxKeepsItsPromisesForRepeats(t *testing.T) {
	u := newUploading(t, 1)
	wallettest.Printed(t, func() error {
		rapid.Check(t, func(rt *rapid.T) {
			u.Mail = t.TempDir()
			u.take()
			least, most, shown, seen := map[string]int{}, map[string]int{}, []string(nil), map[[sha256.Size]byte]bool{}
			look := func() {
				_, arrivals := u.take()
				for _, m := range arrivals {
					if !seen[m.digest] {
						seen[m.digest], shown = true, append(shown, m.text)
					}
				}
			}
			unconfirmed, waits := "", false // the newest message
			for range rapid.IntRange(2, 8).Draw(rt, "steps") {
				text := rapid.SampledFrom([]string{"hot", "cool", "read"}).Draw(rt, "text")
				if text == "read" {
					u.answerAll(answer{})
					if u.retrier().RetryAll(t.Context(), false); waits {
						unconfirmed, waits = "", false
					}
					continue
				}
				s, line := u.Send, rapid.SampledFrom([]string{"down", "up", "unconfirmed", "interrupt"}).Draw(rt, "line")
				s.NoOutbox = rapid.Bool().Draw(rt, "--no-outbox")
				ctx, interrupt := context.WithCancel(t.Context())
				u.answerWith(func(request) answer {
					if line == "interrupt" {
						interrupt()
					}
					return map[string]answer{"down": relayOff, "unconfirmed": {status: -relayOff.status}, "interrupt": {status: -relayOff.status}}[line]
				})
				err := s.sendDraft(ctx, Draft{Text: text})
				interrupt()
				u.awaitPosts(t)
				if look(); err == nil && shown[len(shown)-1] != text {
					rt.Fatalf("%q is confirmed, and the recipient has seen %q", text, shown)
				}
				if text != unconfirmed {
					most[text], waits = most[text]+1, false
				}
				beginsToWait := line != "interrupt" && !s.NoOutbox
				if !waits && (err == nil || beginsToWait) {
					least[text]++
				}
				if unconfirmed, waits = text, waits || beginsToWait; err == nil {
					unconfirmed, waits = "", false
				}
			}
			u.answerAll(answer{})
			u.retrier().RetryAll(t.Context(), false)
			look()
			for text := range most {
				if got := strings.Count(strings.Join(shown, " "), text); got < least[text] || got > most[text] {
					rt.Fatalf("the recipient sees %q, want %q from %d to %d times", shown, text, least[text], most[text])
				}
			}
		})
		return nil
	})
}

func TestARepeatThatIsInterruptedWhileItWaitsForTheLockLeavesNoLetter(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 1)
	slot, err := outbox.In(p.Mail).Lock(lettersIn(t, p.Mail)[0].ID)
	wallettest.WantError(t, err, "")
	defer slot.Unlock()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	wallettest.WantError(t, p.letter(1).Run(ctx), "canceled")
	if got := len(lettersIn(t, p.Mail)); got != 1 {
		t.Errorf("the outbox has %d letters, want the first alone", got)
	}
}

func TestALetterThatHasEndedLaterIsNotTheNewest(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 2)
	putLetter(t, p.retrier(), outbox.Letter{State: outbox.Sent, Since: time.Now(), Place: time.Now().UnixMicro(), To: did.ID(p.To)}) // as in the old form
	p.theirs.answer.Store(stored)
	wallettest.WantError(t, run(t, p.letter(2)), "")
	p.wantPosts(t, 2, 2)
}

func TestAHeldLetterThatIsRefusedNamesAgainAndCanBeCancelled(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.NoOutbox = true
	p.sendLater(t, 1)
	wallettest.WantError(t, p.try(t, proxyLimit), "--again sends a new one")
	p.cancelAll(t)
	if left := lettersIn(t, p.Mail); len(left) > 0 {
		t.Errorf("the outbox has %+v, want it empty", left)
	}
}

// video returns a large draft. Its file ends with its own CRC-32. All such files have the same CRC-32.
func video(first byte) (d Draft) {
	content := append([]byte{first}, make([]byte, MaxWholeBytes)...)
	d.Attach("video", binary.LittleEndian.AppendUint32(content, crc32.ChecksumIEEE(content)))
	return d
}

func TestOnlyTheSameLargeFileIsARepeat(t *testing.T) {
	for name, isOld := range map[string]bool{"today's digest": false, "the digest of release 13": true} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.offer = rawOffer
			u.answerAll(relayOff, 'p')
			wantLettersAfter := func(d Draft, want int) {
				t.Helper()
				wallettest.WantTemporary(t, u.send(t, d), true)
				if got := len(u.letters(t)); got != want {
					t.Fatalf("the outbox has %d letters, want %d", got, want)
				}
			}
			wantLettersAfter(video(1), 1)
			if isOld {
				text := fmt.Sprintf(`%q %q %x "video" %x`, u.self(t), u.To, sha256.Sum256(nil), sha256.Sum256(video(1).files[0].content))
				u.edit(t, func(l *outbox.Letter) { l.Digest = fmt.Sprintf("%x", sha256.Sum256([]byte(text))) })
			}
			wantLettersAfter(video(1), 1)
			wantLettersAfter(video(2), 2)
		})
	}
}
