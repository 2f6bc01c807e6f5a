package sending

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/outbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// snapshotBytes is too much for a proxy with its defaults, needs no offer, and makes two parts.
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

func TestAWaitingEnvelopeGoesInPartsWithoutItsFiles(t *testing.T) {
	for name, tt := range map[string]struct {
		isAnonymous bool
		proof       didcrypt.Proof
	}{"proved": {false, didcrypt.Proved}, "anonymous": {true, didcrypt.Unproved}} {
		t.Run(name, func(t *testing.T) {
			u, d := newUploading(t, 1), album("hi", 2)
			u.Anonymous, d.Thread = tt.isAnonymous, "thread"
			u.answerAll(answer{status: -relayOff.status}) // it opens the envelope, as if it were lost afterwards
			wallettest.WantTemporary(t, u.send(t, d), true)
			_, first := u.take()
			u.answerAll(proxyLimit, 'w')
			u.read(t)
			if got, want := u.arrivals[0], first[0].Message; got.Proof != tt.proof || got.Message.ID != want.ID || got.Message.Thread != "thread" || !got.Message.Created.Equal(want.Created) {
				t.Errorf("the message in parts is %+v, want the proof %d and the headers of %+v", got.Opened, tt.proof, want)
			}
			if u.requests[len(u.requests)-1].repeats != first[0].digest {
				t.Error("the message in parts does not name the envelope that may have arrived")
			}
			u.want(t, "wgppl", d)
			u.wantFiles(t, "")
		})
	}
}

// A reader recognizes the envelopes of one message by its id.
func TestWithoutAnIdentityARepeatKeepsTheIDOfItsMessageInParts(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	u, d := newUploading(t, 1), album("hi", 2)
	u.Identity, u.Anonymous = "", true
	u.answerAll(answer{status: -relayOff.status})
	wallettest.WantTemporary(t, u.send(t, d), true)
	_, first := u.take()
	u.answerAll(proxyLimit, 'w')
	wallettest.WantError(t, u.send(t, d), "")
	if got, want := u.arrivals[0], first[0]; got.Message.ID != want.Message.ID || got.repeats != want.digest {
		t.Errorf("the message in parts has the id %s and names %x, want %s and %x", got.Message.ID, got.repeats, want.Message.ID, want.digest)
	}
}

func TestAnEnvelopeThatCannotGoInPartsHoldsUpNoLargerOneThatCan(t *testing.T) {
	u, d := newUploading(t, 1), album("hi", 2)
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, Draft{Text: "a text"}), true)
	wallettest.WantTemporary(t, u.send(t, d), true)
	u.take()
	u.answerAll(proxyLimit, 't', 'w')
	u.read(t)
	if _, got := u.take(); len(got) != 1 || !got[0].is(d) {
		t.Errorf("%d messages have arrived, want only the one with the files", len(got))
	}
}

func TestAProxyThatCutsLargePostsGetsParts(t *testing.T) {
	for name, cut := range map[string]func() answer{
		"with a 502":   func() answer { return relayOff },
		"with a reset": func() answer { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			u, photo := newUploading(t, 1), draftWith("look", snapshotBytes)
			u.answerWith(func(q request) answer {
				if q.kind == 'w' {
					return cut()
				}
				return answer{}
			})
			wallettest.WantError(t, u.send(t, photo), "")
			u.want(t, "wewegppl", photo)

			u.change(func() { u.offer = "" })
			err := u.send(t, photo)
			wallettest.WantError(t, err, "may be too large for a proxy")
			wallettest.WantTemporary(t, err, true)
			if !u.retrier().entries()[0].TooLarge {
				t.Error("the photo holds up smaller messages")
			}
		})
	}
}

func TestAnOutageOrOneLostAnswerSplitsNoEnvelope(t *testing.T) {
	photo := draftWith("look", snapshotBytes)
	for _, status := range []int{408, 500, 502, 504} {
		u := newUploading(t, 1)
		u.answerAll(answer{status: status})
		wallettest.WantTemporary(t, u.send(t, photo), true)
		u.answerWith(func(q request) answer {
			if len(u.requests) == 3 {
				return answer{status: -status}
			}
			return answer{}
		})
		wallettest.WantError(t, u.sendWaiting(t), "")
		if u.requests[0].digest != u.requests[len(u.requests)-1].digest {
			t.Errorf("%d: the retry has posted other bytes", status)
		}
		u.want(t, "we"+"wew", photo, photo)
	}
}

func TestAFallbackThatTakesOnlyPartsGetsThem(t *testing.T) {
	u, d := newUploading(t, 2), draftWith("hi", 10, 20)
	u.answerAll(relayOff)
	u.relays[1].answerAll(proxyLimit, 'w')
	wallettest.WantError(t, u.send(t, d), "")
	u.relays[1].want(t, "wgppl", d)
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
			before, _ := os.Stat(e.box.File(e.ID))
			wallettest.WantTemporary(t, u.sendWaiting(t), true)
			u.want(t, tt.requests)
			if after, _ := os.Stat(e.box.File(e.ID)); tt.outage != rateLimited && !os.SameFile(before, after) {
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

	d := album("hi", 2)
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, d), true)
	u.answerAll(proxyLimit, 'w')
	wallettest.WantError(t, u.send(t, d), "")
	if u.requests[0].digest != u.requests[1].digest {
		t.Error("the repeat has posted other bytes")
	}
	u.want(t, "w"+"wgppl", d)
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
		o.draft, o.errLookup = d, cli.Temporary(context.DeadlineExceeded)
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

func TestTheOutboxHasNoKeyInTheClear(t *testing.T) {
	u := newUploading(t, 1)
	u.answerAll(relayOff)
	wallettest.WantTemporary(t, u.send(t, album("hi", 2)), true)
	other := parcel{letter: u.retrier().entries()[0].Letter,
		Identity: u.owner}
	if _, err := other.reopen(); err == nil || !strings.Contains(err.Error(), "other keys") {
		t.Errorf("another identity gets the error %v, want one about its keys", err)
	}
}

func TestAMessageThatFitsOnlyWithoutItsTimesGoesWithoutThem(t *testing.T) {
	for name, tt := range map[string]struct {
		excess    int64
		hasWaited bool
		requests  string
	}{"at once": {60, false, "wgw"}, "from the outbox": {60, true, "wgw"}, "too large anyway": {500, false, "wg"}} {
		t.Run(name, func(t *testing.T) {
			u, d := newUploading(t, 1), draftWith("hi", 10, 20)
			d.files[0].modified, d.files[1].modified = time.Unix(1.6e9, 0), time.Unix(1.7e9, 0)
			u.offer = `{"uploadLimit":5242880,"room":0}`
			send := func() error { return u.send(t, d) }
			if tt.hasWaited {
				u.answerAll(relayOff)
				wallettest.WantTemporary(t, send(), true)
				u.take()
				send = func() error { return u.sendWaiting(t) }
			}
			var limit int64
			u.answerWith(func(q request) answer {
				if q.kind == 'w' && limit == 0 {
					limit = q.ContentLength - tt.excess
				}
				if q.ContentLength <= limit {
					return answer{}
				}
				return answer{status: http.StatusRequestEntityTooLarge, header: fmt.Sprintf("Holdmail-Refused-By: upload=%d", limit)}
			})
			if tt.requests == "wg" {
				wallettest.WantError(t, send(), "too large")
				u.want(t, tt.requests)
				return
			}
			wallettest.WantError(t, send(), "")
			u.want(t, tt.requests, d)
		})
	}
}
