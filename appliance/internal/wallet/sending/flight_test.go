package sending

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// wantWhole fails the test unless the relay has got just this draft, and returns the requests.
func (f *formRelay) wantWhole(t *testing.T, d Draft) (requests []request) {
	t.Helper()
	f.change(func() { requests = f.requests })
	if kinds, arrivals := f.take(); len(arrivals) != 1 || !arrivals[0].is(d) {
		t.Errorf("after the requests %q the relay has %d messages, want a whole one", kinds, len(arrivals))
	}
	return requests
}

func indexOf(parts []outbox.Part, q request) int {
	return slices.IndexFunc(parts, func(p outbox.Part) bool { return bytes.Equal(p.Digest, q.digest[:]) })
}

func TestFourPartsAreUnderWayAndNoMore(t *testing.T) {
	u, d := newUploadingAtOnce(t, 1), album("hi", 20)
	u.leaveUpload(t, d, 0)
	parts := u.retrier().entries()[0].Upload.Parts
	var running atomic.Int32
	var four sync.WaitGroup
	four.Add(4)
	u.answerWith(func(q request) answer {
		if running.Add(1) > 4 || q.kind == 'l' && len(u.parts) < 20 {
			t.Errorf("%c is posted too early", q.kind)
		}
		defer running.Add(-1)
		if i := indexOf(parts, q); i >= 10 && i < 14 { // none of these is answered before all have come
			four.Done()
			four.Wait()
		}
		return answer{}
	})
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "g"+strings.Repeat("p", 20)+"l", d)
}

func TestARefusalStopsTheOtherPosts(t *testing.T) {
	u, d := newUploadingAtOnce(t, 1), album("hi", 20)
	u.leaveUpload(t, d, 0)
	parts := u.retrier().entries()[0].Upload.Parts
	u.answerWith(func(q request) answer {
		switch i := indexOf(parts, q); {
		case i > 8:
			<-q.Context().Done()
			fallthrough
		case i == 8:
			return mailboxFull
		}
		return answer{}
	})
	u.read(t)
	u.wantListed(t, "waiting", "has no room")
	if has := u.retrier().entries()[0].Upload.Progress[u.url]; has.Parts != 8 {
		t.Errorf("%d parts count as confirmed, want the 8 before the refusal", has.Parts)
	}
}

func TestEachReceiptIsShownByALaterPost(t *testing.T) {
	receipts := ""
	for _, next := range []string{"a", "b", "", "c", "d", "e"} {
		receipts = withReceipt(receipts, next)
	}
	if receipts != "b,c,d,e" {
		t.Errorf("the next post shows %q, want the last four receipts", receipts)
	}
}

func TestARefusalOfTheFirstPartIsNotRepeated(t *testing.T) {
	u := newUploadingAtOnce(t, 1)
	u.answerAll(mailboxFull, 'p')
	wallettest.WantTemporary(t, u.send(t, draftWith("look", photoBytes)), true)
	u.want(t, "gp")
}

func TestPartsFollowAnOlderMessage(t *testing.T) {
	u, older, photo := newUploading(t, 1), draftWith("first", 1), draftWith("look", photoBytes)
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, older), true)
	u.answerAll(answer{})
	u.take()
	wallettest.WantError(t, u.send(t, photo), "")
	u.want(t, "gwppppppl", older, photo)
}

func TestPartsAreRawAndCompressedOnlyIfTheOfferSaysSo(t *testing.T) {
	for offer, isNew := range map[string]bool{rawOffer: true, roomyOffer: false} {
		u, photo := newUploadingAtOnce(t, 1), draftWith("look", photoBytes)
		u.offer = offer
		wallettest.WantError(t, u.send(t, photo), "")
		for _, q := range u.wantWhole(t, photo) {
			if isCoded := q.Header.Get("Content-Encoding") == "x-unbase64"; q.kind == 'p' && (q.isRaw != isNew || isCoded != isNew) {
				t.Errorf("with the offer %s, a part is raw: %t, and compressed: %t", offer, q.isRaw, isCoded)
			}
		}
	}
}

func TestRawPartsHaveMoreRoom(t *testing.T) {
	u := newUploading(t, 1)
	u.offer, u.Again = rawOffer, true // it needs no digest
	wallettest.WantError(t, u.send(t, unread(t, "", 196e6)), "the limit is 195.9 MB")
}

func TestACompressedBodyThatIsRefusedGoesPlain(t *testing.T) {
	for _, refusal := range []answer{{status: 415, body: "<html>"}, {status: 400, body: `{"error":"body is not valid UTF-8"}`}, {status: 403, body: "<html>"}, relayOff} {
		u, photo := newUploadingAtOnce(t, 1), draftWith("look", photoBytes)
		u.offer = rawOffer
		u.answerWith(func(q request) answer {
			return map[bool]answer{true: refusal}[q.Header.Get("Content-Encoding") != ""]
		})
		wallettest.WantError(t, u.send(t, photo), "")
		requests := slices.DeleteFunc(u.wantWhole(t, photo), func(q request) bool { return q.Method == http.MethodGet })
		for _, q := range requests {
			if q.Header.Get("Content-Encoding") != "" && q.digest != requests[0].digest {
				t.Errorf("after a %d, a later part is compressed too", refusal.status)
			}
		}
	}
}

func TestRawPartsWaitForTheirReaderAndHoldUpNoOtherMessage(t *testing.T) {
	u, d, other := newUploading(t, 1), draftWith("look", photoBytes), draftWith("other", photoBytes)
	u.offer = rawOffer
	u.leaveUpload(t, d, 2)
	u.change(func() { u.offer = roomyOffer })
	wallettest.WantSaid(t, u.read(t), "once the recipient has run holdmail read")
	wallettest.WantError(t, u.send(t, other), "")
	u.want(t, "g"+"ggppppppl", other)
	u.change(func() { u.offer = rawOffer })
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "gppppl", d)
}
