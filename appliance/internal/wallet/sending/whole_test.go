package sending

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// snapshotBytes is too much for a proxy with its defaults, fits one envelope, and makes two parts.
const snapshotBytes = 1e6

func (u uploading) expire(t *testing.T) {
	u.edit(t, func(l *outbox.Letter) { l.Since = time.Now().Add(-outbox.TTL - time.Minute) })
}

func TestAnEnvelopeThatIsRefusedForItsSizeGoesInParts(t *testing.T) {
	d := draftWith("hi", 10, 20)
	for name, tt := range map[string]struct {
		offer, requests, reason string
		flags                   LetterFlags
	}{
		"with room":          {roomyOffer, "wgppl", "", LetterFlags{}},
		"without the outbox": {roomyOffer, "wgppl", "", LetterFlags{NoOutbox: true}},
		"without room":       {`{"uploadLimit":5242880,"room":0}`, "wg", "too large for the recipient's relay", LetterFlags{}},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.offer, u.NoOutbox = tt.offer, tt.flags.NoOutbox
			u.answerAll(proxyLimit, 'w')
			for range 2 { // nothing of the first stays
				wallettest.WantError(t, u.send(t, d), tt.reason)
				u.want(t, tt.requests, map[bool][]Draft{true: {d}}[tt.reason == ""]...)
				u.wantFiles(t)
			}
		})
	}
}

func TestOneLostAnswerIsNoRefusalOfTheSize(t *testing.T) {
	photo := draftWith("look", snapshotBytes)
	for _, status := range []int{408, 500, 502, 504} {
		u := newUploading(t, 1)
		u.answerWith(func(request) answer { return map[bool]answer{true: {status: -status}}[len(u.requests) == 2] })
		wallettest.WantError(t, u.send(t, photo), "")
		u.wantOneEnvelope(t)
	}
}

func TestAFallbackThatTakesOnlyPartsGetsThem(t *testing.T) {
	u, d := newUploading(t, 2), draftWith("hi", snapshotBytes)
	u.answerAll(relayOff)
	u.relays[1].answerAll(proxyLimit, 'w')
	wallettest.WantError(t, u.send(t, d), "")
	u.relays[1].want(t, "gwppl", d)
}

func TestAPhotoWaitsUntilARelayShowsWhatItTakes(t *testing.T) {
	photo := draftWith("look", photoBytes)
	for name, tt := range map[string]struct {
		outage   answer
		requests string
	}{"a relay that is down": {relayOff, "ge"}, "the error page of a proxy": {errorPage, "gee"}, "the rate limit": {rateLimited, "ge"}} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.answerAll(tt.outage)
			wallettest.WantTemporary(t, u.send(t, photo), true)
			u.want(t, tt.requests)
			u.edit(t, func(l *outbox.Letter) { l.NextTry = time.Time{} })
			e := u.retrier().entries()[0]
			before, _ := os.Stat(e.box.Files(e.ID)[0])
			wallettest.WantTemporary(t, u.sendWaiting(t), true)
			u.want(t, tt.requests)
			if after, _ := os.Stat(e.box.Files(e.ID)[0]); tt.outage != rateLimited && !os.SameFile(before, after) {
				t.Error("a try in vain has saved the letter again")
			}

			u.edit(t, func(l *outbox.Letter) { l.NextTry = time.Time{} })
			u.answerAll(answer{})
			u.change(func() { u.offer = `{"uploadLimit":5242880,"room":0}` })
			wallettest.WantSaid(t, u.read(t), "waits in the outbox")
			u.wantListed(t, "waiting", "delivery policy")
			u.change(func() { u.offer = roomyOffer })
			u.read(t)
			u.want(t, "ggppppppl", photo)
			u.wantFiles(t, "")
		})
	}
}

func TestAnErrorPageMakesNoVideoTooLarge(t *testing.T) {
	for _, status := range []int{403, 404, 408, 500} {
		u := newUploading(t, 1)
		u.answerAll(answer{status: status}, 'g')
		_, err := u.writer().Prepare(t.Context(), "", contacts.Contact{DID: u.owner.DID()}, unread(t, "", 20e6))
		wallettest.WantError(t, err, "")

		photo := draftWith("look", photoBytes)
		u.answerWith(func(q request) answer {
			return map[byte]answer{'g': {status: status}, 'w': {413, overLimit.body, ""}}[q.kind]
		})
		wallettest.WantTemporary(t, u.send(t, photo), true)
		u.take()
		u.answerAll(answer{})
		wallettest.WantError(t, u.sendWaiting(t), "")
		u.want(t, "gppppppl", photo)
	}
}

func TestAnotherServersRefusalOfTheSizeIsFinal(t *testing.T) {
	u := newUploading(t, 1)
	u.answerWith(func(q request) answer { return map[byte]answer{'g': errorPage, 'w': proxyLimit}[q.kind] })
	err := u.send(t, draftWith("look", photoBytes))
	wallettest.WantError(t, err, "too large")
	wallettest.WantTemporary(t, err, false)
}

func TestTheLastTryOfAPhoto(t *testing.T) {
	photo := draftWith("look", photoBytes)
	for name, tt := range map[string]struct {
		refused         byte
		requests, state string
	}{"without an offer": {'g', "gw", "sent"}, "with an offer": {'w', "gppppppl", "sent"}, "that fails": {'l', "gppppppl", "given up"}} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.answerAll(relayOff)
			wallettest.WantTemporary(t, u.send(t, photo), true)
			u.take()
			u.expire(t)
			u.answerAll(relayOff, tt.refused)
			u.read(t)
			u.want(t, tt.requests, map[string][]Draft{"sent": {photo}}[tt.state]...)
			u.wantListed(t, tt.state, "")
		})
	}
}

func TestWithoutTheOutboxARepeatChoosesTheShapeAgain(t *testing.T) {
	u, photo := newUploading(t, 1), draftWith("look", photoBytes)
	u.NoOutbox = true
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, photo), true)
	u.answerAll(answer{})
	wallettest.WantError(t, u.send(t, photo), "")
	u.want(t, "ge"+"gppppppl", photo)
}

func TestAnAgentThatFailsEveryQueryGetsItsPhotoAtOnce(t *testing.T) {
	photo := draftWith("look", photoBytes)
	for name, query := range map[string]func() answer{
		"with a 404":        func() answer { return errorPage },
		"with a 502":        func() answer { return relayOff },
		"without an answer": func() answer { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			u := newUploading(t, 1)
			u.answerWith(func(q request) answer {
				if q.kind == 'g' {
					return query()
				}
				return map[byte]answer{'e': {status: 500}}[q.kind]
			})
			wallettest.WantError(t, u.send(t, photo), "")
			u.want(t, "gew", photo)
		})
	}
}

// A kill during the post would otherwise show the message twice.
func TestASealedDraftIsSavedWholeBeforeItIsPosted(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 2)
	_, err := command(t, func(ctx context.Context) error {
		o, _ := u.writer().address(ctx, contacts.Contact{DID: u.owner.DID()})
		o.take(d)
		o.known = &try{err: cli.Temporary(context.DeadlineExceeded)}
		return o.send(ctx, u.retrier())
	})
	wallettest.WantTemporary(t, err, true)
	u.answerWith(func(q request) answer {
		if u.retrier().entries()[0].Draft {
			t.Error("the envelope is posted, and the outbox still has the draft")
		}
		return map[byte]answer{'w': proxyLimit}[q.kind]
	})
	wallettest.WantError(t, u.sendWaiting(t), "")
	u.want(t, "wgppl", d)
}

// wantOneEnvelope fails the test unless all that has arrived since the last call has the same bytes.
func (f *formRelay) wantOneEnvelope(t *testing.T) {
	t.Helper()
	kinds, arrivals := f.take()
	if distinct := slices.CompactFunc(arrivals, func(a, b arrival) bool { return a.digest == b.digest }); len(distinct) != 1 {
		t.Errorf("after the requests %q the recipient sees %d messages, want one", kinds, len(distinct))
	}
}

func TestAnEnvelopeThatMayHaveArrivedKeepsItsBytes(t *testing.T) {
	for name, offer := range map[string]string{"plain": roomyOffer, "coded": `{"uploadLimit":5242880,"room":1e9,"encodings":["x-unbase64"]}`} {
		t.Run(name, func(t *testing.T) {
			u, photo := newUploading(t, 1), draftWith("look", snapshotBytes)
			u.offer = offer
			u.answerWith(func(q request) answer {
				switch {
				case q.kind == 'g':
					return answer{}
				case len(u.requests) == 2:
					return answer{status: -relayOff.status}
				}
				return proxyLimit
			})
			u.send(t, photo)
			u.send(t, photo)
			u.read(t)
			u.answerAll(answer{})
			wallettest.WantError(t, u.send(t, photo), "")
			u.wantOneEnvelope(t)
		})
	}
}

func TestAMessageThatAProxyCutsOffSaysWhyAndHoldsUpNoOther(t *testing.T) {
	for name, cut := range map[string]func() answer{
		"with a 502":   func() answer { return relayOff },
		"with a reset": func() answer { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			u, photo, larger := newUploading(t, 1), draftWith("look", snapshotBytes), draftWith("more", 2*snapshotBytes)
			u.answerWith(func(q request) answer {
				if q.kind == 'w' {
					return cut()
				}
				return answer{}
			})
			err := u.send(t, photo)
			wallettest.WantError(t, err, "may be too large for a proxy")
			wallettest.WantTemporary(t, err, true)
			u.change(func() { u.offer = rawOffer })
			wallettest.WantError(t, u.send(t, larger), "")
			u.want(t, "gwewe"+"gwewe"+"ppppl", larger)
		})
	}
}

func TestWithoutAnIdentityARepeatShapesAMessageThatWasNeverPosted(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	u, photo := newUploading(t, 1), draftWith("look", photoBytes)
	u.Identity, u.Anonymous = "", true
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, photo), true)
	u.answerAll(proxyLimit, 'w')
	wallettest.WantTemporary(t, u.sendWaiting(t), true)
	wallettest.WantError(t, u.send(t, photo), "")
	u.want(t, "ge"+"w"+"gppppppl", photo)
}

func TestWhichFilesGoInRawParts(t *testing.T) {
	small := func(count int) []int { return slices.Repeat([]int{20_000}, count) }
	for name, tt := range map[string]struct {
		sizes    []int
		requests string
	}{
		"an envelope below 1 MB":      {[]int{550_000}, "w"},
		"one above that":              {[]int{570_000}, "gppl"},
		"a photo and its small files": {append(small(15), 2e6), "gppppl"},
		"many small files":            {small(100), "gw"},
	} {
		t.Run(name, func(t *testing.T) {
			u, d := newUploading(t, 1), draftWith("look", tt.sizes...)
			u.offer = rawOffer
			wallettest.WantError(t, u.send(t, d), "")
			u.want(t, tt.requests, d)
		})
	}
}

func TestAPhotoGoesWholeIfItCannotGoInParts(t *testing.T) {
	u, photo := newUploading(t, 1), draftWith("look", snapshotBytes)
	u.offer = rawOffer
	long := draftWith(strings.Repeat("x", 800_000), 1000)
	wallettest.WantError(t, u.send(t, long), "")
	u.want(t, "gw", long)
	u.Mail = filepath.Join(u.Identity, "below a file")
	wallettest.WantError(t, u.send(t, photo), "")
	u.want(t, "gw", photo)
}

func TestALetterThatHasHadNoConnectionOrAClearRefusalCannotHaveArrived(t *testing.T) {
	for _, relay := range []string{"http://" + porttest.Closed(t), newStandIn(t, mailboxFull).URL} {
		p := penPals{Send: newSend(t, deadRelay, relay)}
		p.sendLater(t, 1)
		p.read(t)
		if l := lettersIn(t, p.Mail)[0]; l.MayHaveArrived() {
			t.Errorf("after %q, the letter may have arrived", l.Reason)
		}
	}
}
