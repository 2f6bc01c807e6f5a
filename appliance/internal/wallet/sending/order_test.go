package sending

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// penPals are a sender and the relay of a recipient. A letter is known by the size of its text, in units of 10 KB.
type penPals struct {
	Send
	theirs *standIn
}

func newPenPals(t *testing.T, a answer) penPals {
	theirs := newStandIn(t, a)
	return penPals{newSend(t, onionEndpoint, theirs.URL), theirs}
}

func (p penPals) letter(size int) Send {
	p.Text = new(strings.Repeat("x", size*10_000))
	return p.Send
}

// sendLater sends letters that must end with the exit code 75.
func (p penPals) sendLater(t *testing.T, sizes ...int) {
	t.Helper()
	for _, size := range sizes {
		wallettest.WantTemporary(t, run(t, p.letter(size)), true)
	}
}

func (p penPals) retrier() Retrier { return NewRetrier(p.CorrespondentFlags) }

// read tries the outbox as read does, and returns the news.
func (p penPals) read(t *testing.T) string {
	_, said := wallettest.Printed(t, func() error { p.retrier().RetryAll(t.Context(), false); return nil })
	return said
}

// wantPosts fails the test unless these letters were posted since the last call, in this order.
func (p penPals) wantPosts(t *testing.T, want ...int) {
	t.Helper()
	var got []int
	for _, bytes := range p.theirs.takePosts() {
		got = append(got, int(bytes*3/4/10_000)) // this leaves out base64 and the keys
	}
	if !slices.Equal(got, want) {
		t.Errorf("posted the letters %v, want %v", got, want)
	}
}

func TestANewLetterWaitsBehindOneThatPauses(t *testing.T) {
	p := newPenPals(t, mailboxFull)
	p.sendLater(t, 10, 9)
	p.wantPosts(t, 10, 10)
	p.NoOutbox = true
	p.sendLater(t, 7)
	p.wantPosts(t, 10)

	p.theirs.answer.Store(stored)
	p.read(t)
	p.wantPosts(t)
	wallettest.WantError(t, run(t, p.letter(1)), "")
	p.wantPosts(t, 1)
	wallettest.WantError(t, run(t, p.letter(8)), "")
	p.wantPosts(t, 10, 9, 8)
}

func TestTheLastTryDecidesThePause(t *testing.T) {
	p := newPenPals(t, mailboxFull)
	p.sendLater(t, 10)
	p.theirs.answer.Store(relayOff)
	p.sendLater(t, 9)
	p.theirs.takePosts()
	p.theirs.answer.Store(stored)
	p.read(t)
	p.wantPosts(t, 10, 9)
}

func TestALetterWaitsBehindOneThatWaitsForAnother(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 10, 6, 4)
	p.read(t)
	p.wantPosts(t, 10, 10, 10, 10)
}

func TestAFailedRepeatKeepsItsPlace(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 2, 3, 3)
	p.wantPosts(t, 2, 2, 2)
	p.theirs.answer.Store(stored)
	p.read(t)
	p.wantPosts(t, 2, 3)
}

func TestARepeatOfASmallLetterLetsNoLargeOneOvertake(t *testing.T) {
	p := newPenPals(t, mailboxFull)
	p.sendLater(t, 10, 9, 1)
	p.theirs.takePosts()
	p.theirs.answer.Store(stored)
	wallettest.WantError(t, run(t, p.letter(1)), "")
	p.wantPosts(t, 1)
}

func TestAPauseHoldsUpLettersOnAllWays(t *testing.T) {
	p := newPenPals(t, mailboxFull)
	p.sendLater(t, 10)
	p.Anonymous = true
	leave(t, p.letter(9))
	p.theirs.answer.Store(stored)
	p.read(t)
	p.wantPosts(t, 10)
}

func TestAWayThatFailsHoldsUpNoOtherWay(t *testing.T) {
	p := newPenPals(t, stored)
	via := p
	via.Via = newStandIn(t, relayOff).URL
	via.sendLater(t, 2)
	wallettest.WantError(t, run(t, p.letter(3)), "")
}

func TestAProxysLimitFailsANewLetterBehindAnOlderOne(t *testing.T) {
	p := newPenPals(t, proxyLimit)
	leave(t, p.letter(2))
	err := run(t, p.letter(3))
	wallettest.WantError(t, err, "too large")
	wallettest.WantTemporary(t, err, false)
}

// limitTo lets the recipient's proxy refuse letters from a size on, and pass the others to a relay that stores them.
func (p penPals) limitTo(size int) {
	p.theirs.answer.Store(stored)
	p.theirs.limit.Store(int64(size) * 10_000 * 4 / 3)
}

func TestALetterThatIsTooLargeHoldsUpNoSmallerOne(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 9, 10, 7)
	p.theirs.takePosts()
	p.limitTo(9)
	p.read(t)
	p.wantPosts(t, 9, 7)
	if got := p.retrier().entries()[0].Reason; !strings.Contains(got, "too large") {
		t.Errorf("the outbox has the reason %q, want the size", got)
	}

	t.Run("while it pauses", func(t *testing.T) {
		first := p.retrier().entries()[0]
		first.NextTry = time.Now().Add(time.Hour)
		wallettest.WantError(t, withSlot(first, func(slot *outbox.Slot, _ outbox.Letter, _ []byte) error {
			return slot.Update(first.Letter)
		}), "")
		leave(t, p.letter(8))
		p.read(t)
		p.wantPosts(t, 8)
	})
	t.Run("after a repeat", func(t *testing.T) {
		p := newPenPals(t, relayOff)
		p.sendLater(t, 9)
		p.limitTo(9)
		wallettest.WantError(t, run(t, p.letter(9)), "still waits")
		wallettest.WantError(t, run(t, p.letter(6)), "")
		p.wantPosts(t, 9, 9, 9, 6)
	})
	t.Run("after the time of --retry", func(t *testing.T) {
		p := newPenPals(t, relayOff)
		p.sendLater(t, 9, 5)
		p.theirs.takePosts()
		p.limitTo(9)
		late := p.retrier()
		late.until = time.Now().Add(-time.Second)
		wallettest.Printed(t, func() error { late.RetryAll(t.Context(), false); return nil })
		p.wantPosts(t, 9, 5)
	})
}

func TestALetterThatIsTooLargeForOneEndpointHoldsUpNoSmallerOne(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.To = withEndpoints(newStandIn(t, relayOff).URL, p.theirs.URL)
	p.sendLater(t, 9, 7)
	p.theirs.takePosts()
	p.limitTo(9)
	p.read(t)
	p.wantPosts(t, 9, 7)
}

func TestNoLetterOvertakesOneThatAnotherCommandIsSending(t *testing.T) {
	p := newPenPals(t, stored)
	leave(t, p.letter(2))
	first := p.retrier().entries()[0]
	slot, err := first.box.Lock(first.ID)
	if err != nil {
		t.Fatal(err)
	}
	p.sendLater(t, 3)
	if said := p.read(t); said != "" {
		t.Errorf("read says %q, want no news", said)
	}
	slot.Unlock()
	p.read(t)
	p.wantPosts(t, 2, 3)
}

func TestSendRetriesTheOlderLetterInPlaceOfItsOwn(t *testing.T) {
	p := newPenPals(t, relayOff)
	leave(t, p.letter(2))
	p.theirs.next.Store(&stored)
	p.Retry = 60
	wallettest.WantError(t, run(t, p.letter(3)), "")
	p.wantPosts(t, 2, 2, 3)
}

func TestTheTimesOfTheFilesDecideNeitherOrderNorAge(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 4, 5, 6)
	for i, l := range lettersIn(t, p.Mail) {
		for _, path := range outbox.In(p.Mail).Files(l.ID) {
			wallettest.WantError(t, os.Chtimes(path, time.Time{}, time.Now().AddDate(0, -1-i, 0)), "")
		}
	}
	p.read(t)
	p.theirs.takePosts()
	p.theirs.answer.Store(stored)
	p.read(t)
	p.wantPosts(t, 4, 5, 6)
}

func TestALetterFollowsOneThatWasWrittenBeforeTheClockWasSetBack(t *testing.T) {
	p := newPenPals(t, relayOff)
	p.sendLater(t, 4)
	editAll(t, p.Mail, func(l *outbox.Letter) { l.Place += time.Hour.Microseconds() })
	p.sendLater(t, 5)
	p.theirs.takePosts()
	p.theirs.answer.Store(stored)
	p.read(t)
	p.wantPosts(t, 4, 5)
}

func TestAFailedTryLeavesTheEnvelopeOnTheDiskAlone(t *testing.T) {
	p := newPenPals(t, mailboxFull)
	p.sendLater(t, 10)
	path := outbox.In(p.Mail).Files(lettersIn(t, p.Mail)[0].ID)[0]
	before, _ := os.Stat(path)
	p.sendLater(t, 9)
	p.theirs.answer.Store(closed)
	run(t, p.letter(8))
	if after, err := os.Stat(path); err != nil || !os.SameFile(before, after) || lettersIn(t, p.Mail)[0].State != outbox.GivenUp {
		t.Errorf("the file was replaced or is gone (%v), or its letter is not given up", err)
	}
}

func TestALetterBehindOneForTorDoesNotGoThroughTheSendersRelay(t *testing.T) {
	own := newStandIn(t, stored)
	p := penPals{newSend(t, own.URL, onionEndpoint), own}
	t.Setenv("ARCHON_DIDCOMM_TOR_PROXY", wallettest.StartTor(t, newStandIn(t, relayOff)))
	p.sendLater(t, 2, 3)
	first := p.retrier().entries()[0]
	wallettest.Printed(t, func() error { return cancelLetter(t.Context(), first) })
	turnTorOff(t)
	p.read(t)
	p.wantPosts(t)
}

var unexplained = answer{status: 400, body: `{"error":"cannot process this message"}`}

func TestFollowTriesANewLetterAtOnceAfterARefusal(t *testing.T) {
	p := newPenPals(t, unexplained)
	leave(t, p.letter(2))
	q := queue(p.retrier().entries())
	plan := schedule{letters: []string{q[0].ID}}
	plan.failed(delayOf(p.retrier().tryQueue(t.Context(), q)), time.Now().Add(time.Minute))
	plan.update(append(q, entry{}))
	if !plan.isDue(time.Now()) {
		t.Error("the new letter waits for the pause of the refused one")
	}
}

func TestLettersKeepTheirOrderWhenAProxyStopsRefusingDuringASend(t *testing.T) {
	p := newPenPals(t, stored)
	var open atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if open.Load() {
			p.theirs.ServeHTTP(w, r)
			return
		}
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusForbidden)
		// This is the last call of the first try of the newer letter.
		open.Store(r.ContentLength > 40_000 && strings.HasSuffix(r.URL.Path, "/messages"))
	}))
	defer proxy.Close()
	p.To = withEndpoints(proxy.URL)
	leave(t, p.letter(2))
	p.Retry = 60
	wallettest.WantError(t, run(t, p.letter(4)), "")
	p.wantPosts(t, 2, 4)
}
