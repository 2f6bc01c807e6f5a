package didcomm_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// listed returns a message as it appears in the response to a fetch.
func listed(id, body string) string {
	return fmt.Sprintf(`{"id":%q,"message":%q,"received":"2026-01-02T03:04:05.678Z"}`, id, body)
}

const id3 = "33333333-3333-4333-8333-333333333333"

// addThree puts three messages into the mailbox. They can be fetched once.
func (r relay) addThree() {
	r.store.messages = []storage.Message{message(id1, "a"), message(id2, "b"), message(id3, "c")}
}

func TestFetchReturnsTheRequestedPage(t *testing.T) {
	a, b, c := listed(id1, "a"), listed(id2, "b"), listed(id3, "c")
	for _, tt := range []struct{ members, want string }{
		{``, `{"messages":[` + a + `,` + b + `,` + c + `]}`},
		{`,"wait":0,"next":false`, `{"messages":[` + a + `,` + b + `,` + c + `]}`},
		{`,"wait":60`, `{"messages":[` + a + `,` + b + `,` + c + `]}`},
		{`,"limit":1`, `{"messages":[` + a + `],"more":true}`},
		{`,"limit":2`, `{"messages":[` + a + `,` + b + `],"more":true}`},
		{`,"limit":3`, `{"messages":[` + a + `,` + b + `,` + c + `],"more":false}`},
		{`,"maxBytes":2`, `{"messages":[` + a + `,` + b + `],"more":true}`},
		{`,"maxBytes":3`, `{"messages":[` + a + `,` + b + `,` + c + `],"more":false}`},
		{`,"maxBytes":1,"saved":["` + id1 + `"]`, `{"messages":[` + listed(id1, "") + `,` + b + `],"more":true}`},
		{`,"saved":[]`, `{"messages":[` + a + `,` + b + `,` + c + `]}`},
		{`,"saved":["` + id3 + `","x",1,"` + id1 + `"]`, `{"messages":[` + listed(id1, "") + `,` + b + `,` + listed(id3, "") + `]}`},
		{`,"limit":1000`, `{"messages":[` + a + `,` + b + `,` + c + `],"more":false}`},
		{`,"limit":1,"after":"` + id1 + `"`, `{"messages":[` + b + `],"more":true}`},
		{`,"limit":1,"after":"` + id2 + `"`, `{"messages":[` + c + `],"more":false}`},
		{`,"limit":1,"after":"` + id3 + `"`, `{"messages":[],"more":false}`},
		{`,"after":"` + id1 + `"`, `{"messages":[` + b + `,` + c + `],"more":false}`},
		{`,"after":"` + id3 + `"`, `{"messages":[],"more":false}`},
		{`,"next":true`, `{"messages":[` + a + `,` + b + `,` + c + `],"challenge":"next-1"}`},
		{`,"next":true,"limit":1`, `{"messages":[` + a + `],"more":true,"challenge":"next-1"}`},
	} {
		t.Run(tt.members, func(t *testing.T) {
			r := newRelay("")
			r.addThree()
			res, body := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", tt.members))
			check(t, res, body, 200, tt.want)
		})
	}
}

func TestARemovedMessageDoesNotCountTowardsThePage(t *testing.T) {
	r := newRelay("")
	r.addThree()
	r.store.messages[0].Body = parts{err: fmt.Errorf("reading: %w", storage.ErrGone)}
	res, body := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", `,"limit":1`))
	check(t, res, body, 200, `{"messages":[`+listed(id2, "b")+`],"more":true}`)
}

func TestAnInvalidPageUsesUpTheChallenge(t *testing.T) {
	const (
		wait  = "wait must be a whole number from 0 to 60"
		limit = "limit must be a whole number from 1 to 1000"
		after = "after must be the id of a message"
	)
	for _, tt := range []struct{ members, want string }{
		{`,"wait":-1`, wait}, {`,"wait":61`, wait}, {`,"wait":1.5`, wait}, {`,"wait":1e1`, wait}, {`,"wait":"5"`, wait},
		{`,"wait":null`, wait}, {`,"wait":true`, wait}, {`,"wait":99999999999999999999`, wait}, {`,"wait":[5]`, wait},
		{`,"limit":0`, limit}, {`,"limit":1001`, limit}, {`,"limit":"1"`, limit}, {`,"limit":null`, limit}, {`,"limit":-1`, limit},
		{`,"after":1`, after}, {`,"after":null`, after}, {`,"after":""`, after}, {`,"after":"x"`, after},
		{`,"after":"` + strings.Repeat("x", 1<<20) + `"`, after},
		{`,"after":"44444444-4444-4444-8444-444444444444"`, "after is not an id of this mailbox"},
		{`,"after":"44444444-4444-4444-8444-444444444444","wait":60`, "after is not an id of this mailbox"},
		{`,"next":1`, "next must be true or false"}, {`,"next":"true"`, "next must be true or false"}, {`,"next":null`, "next must be true or false"},
		{`,"audience":""`, "audience must be a string that is not empty"}, {`,"audience":null`, "audience must be a string that is not empty"},
		{`,"audience":["https://relay.example/didcomm"]`, "audience must be a string that is not empty"},
	} {
		r := newRelay("")
		r.addThree()
		res, body := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", tt.members))
		check(t, res, body, 400, fmt.Sprintf(`{"error":%q}`, tt.want))
		if len(r.verifier.redeemed) != 1 || r.verifier.issued != 0 {
			t.Errorf("%.40s: used up %d challenges and issued %d, want 1 and 0", tt.members, len(r.verifier.redeemed), r.verifier.issued)
		}
	}
}

func TestRemoveWithANextChallenge(t *testing.T) {
	ids := `,"ids":["` + id1 + `"]`
	r := newRelay("")
	res, body := r.call(t, "POST", removePath, signed(ann, "valid", "ann", ids+`,"next":true`))
	check(t, res, body, 200, `{"removed":1,"challenge":"next-1"}`)
	if got := res.Header.Get("Cache-Control"); got != "no-store" {
		t.Errorf("Cache-Control = %q", got)
	}
	res, body = r.call(t, "POST", removePath, signed(ann, "valid", "ann", ids+`,"next":1`))
	check(t, res, body, 400, `{"error":"next must be true or false"}`)
	res, body = r.call(t, "POST", removePath, signed(ann, "valid", "ann", ids+`,"wait":"only for a fetch"`))
	check(t, res, body, 200, `{"removed":1}`)
}

func TestACallSucceedsWithoutItsNextChallenge(t *testing.T) {
	for _, err := range []error{storage.ErrTooManyChallenges, errors.New("/secret: EIO")} {
		r := newRelay("")
		r.verifier.nextErr = fmt.Errorf("issuing: %w", err)
		res, body := r.call(t, "POST", removePath, signed(ann, "valid", "ann", `,"ids":["`+id1+`"],"next":true`))
		check(t, res, body, 200, `{"removed":1}`)
		res, body = r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", `,"next":true`))
		check(t, res, body, 200, `{"messages":[]}`)
	}
}

func TestAFailedCallIssuesNoNextChallenge(t *testing.T) {
	r := newRelay("")
	r.call(t, "POST", fetchPath, signed(ann, "valid", "bob", `,"next":true`))
	r.call(t, "POST", removePath, signed(ann, "invalid", "ann", `,"ids":[],"next":true`))
	r.store.err = storage.ErrClosed
	r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", `,"next":true`))
	r.call(t, "POST", removePath, signed(ann, "valid", "ann", `,"ids":[],"next":true`))
	if r.verifier.issued != 0 {
		t.Errorf("%d challenges were issued", r.verifier.issued)
	}
}

func TestABoundChallengeComesWithTheAudience(t *testing.T) {
	r := newRelay("https://relay.example/didcomm")
	res, body := r.call(t, "GET", "/api/v1/challenge?did=did:cid:ann", "")
	check(t, res, body, 200, `{"challenge":"challenge-1-for-did:cid:ann","audience":"https://relay.example/didcomm"}`)
	res, body = r.call(t, "GET", "/api/v1/challenge?other=did:cid:ann", "")
	check(t, res, body, 200, `{"challenge":"challenge-2"}`)
	for _, query := range []string{"did=", "did", "did=ann", "did=did:cid:ann%23key-1", "did=did:cid:ann&did=did:cid:ann"} {
		for _, method := range []string{"GET", "HEAD"} {
			if res, body := r.call(t, method, "/api/v1/challenge?"+query, ""); res.StatusCode != 400 {
				t.Errorf("%s %s = %d %s, want 400", method, query, res.StatusCode, body)
			}
		}
	}
	res, body = r.call(t, "HEAD", "/api/v1/challenge?did=did:cid:ann", "")
	check(t, res, body, 200, "")
	if r.verifier.issued != 2 {
		t.Errorf("%d challenges were issued, want 2", r.verifier.issued)
	}
	res, body = newRelay("").call(t, "GET", "/api/v1/challenge?did=did:web:relay.example%253A8443", "")
	check(t, res, body, 200, `{"challenge":"challenge-1-for-did:web:relay.example%3A8443"}`)
}

func TestAProofMayHaveAnAudience(t *testing.T) {
	r := newRelay("https://relay.example/didcomm")
	res, body := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", `,"audience":"https://relay.example/didcomm"`))
	check(t, res, body, 200, `{"messages":[]}`)
	if got := r.verifier.redeemed[0].Audience; got != "https://relay.example/didcomm" {
		t.Errorf("the audience of the proof is %q", got)
	}
	res, body = r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", `,"audience":"https://evil.example"`))
	check(t, res, body, 401, `{"error":"proof is meant for another relay"}`)
}

func TestAFetchWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRelay("")
		start := time.Now()
		res, body := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", `,"wait":60,"limit":5,"next":true`))
		check(t, res, body, 200, `{"messages":[],"more":false,"challenge":"next-1"}`)
		if took := time.Since(start); took != time.Minute {
			t.Errorf("the fetch took %v, want a minute", took)
		}

		w := httptest.NewRecorder()
		go r.ServeHTTP(w, httptest.NewRequest("POST", fetchPath, strings.NewReader(signed(ann, "valid", "ann", `,"wait":60`))))
		synctest.Wait()
		if w.Body.Len() > 0 {
			t.Fatalf("response %s before there was a message", w.Body)
		}
		r.store.messages = []storage.Message{message(id1, "a")}
		if res, body := r.call(t, "POST", "/api/v1/messages", envelope); res.StatusCode != 200 {
			t.Fatalf("deposit: %d %s", res.StatusCode, body)
		}
		synctest.Wait()
		if got, want := w.Body.String(), `{"messages":[`+listed(id1, "a")+`]}`; got != want {
			t.Errorf("response %s, want %s", got, want)
		}
	})
}

func TestAListOfPartsGoesOnWithThoseThatArrive(t *testing.T) {
	const asked = `,"wait":60,"rawParts":true`
	partOf := func(size int) string {
		return `{"protected":"eyJob2xkbWFpbF9wYXJ0Ijp0cnVlfQ","ciphertext":"` + strings.Repeat("A", size) + `"}`
	}
	part := partOf(64 << 10)
	for name, tt := range map[string]struct {
		members, first, second string
		want                   int
		took                   time.Duration
	}{
		"parts until a pause":   {asked, part, part, 2, time.Second},
		"until their message":   {asked, part, "a", 2, 0},
		"not after a message":   {asked, strings.Repeat("a", 64<<10), part, 1, 0},
		"not after a small one": {asked, partOf(1), part, 1, 0},
		"not for other wallets": {`,"wait":60`, part, part, 1, 0},
		"not without a wait":    {`,"rawParts":true`, part, part, 1, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, w, start := newRelay(""), httptest.NewRecorder(), time.Now()
			r.store.messages = []storage.Message{message(id1, tt.first)}
			took := make(chan time.Duration, 1)
			go func() {
				r.ServeHTTP(w, httptest.NewRequest("POST", fetchPath, strings.NewReader(signed(ann, "valid", "ann", tt.members))))
				took <- time.Since(start)
			}()
			synctest.Wait()
			r.store.messages = append(r.store.messages, message(id2, tt.second))
			r.call(t, "POST", "/api/v1/messages", envelope) // it wakes the fetch
			ended := <-took
			if got := strings.Count(w.Body.String(), `"received"`); got != tt.want || ended != tt.took {
				t.Errorf("%s: got %d messages in %v, want %d in %v", name, got, ended, tt.want, tt.took)
			}
		})
	}
}

func TestAFetchThatHasWaitedVerifiesItsProofAgain(t *testing.T) {
	for _, tt := range []struct {
		name     string
		arrival  time.Duration // of a message, after the start
		refusal  error         // from then on
		status   int
		response string
	}{
		{"the key is the same", time.Second, nil, 200, `{"messages":[` + listed(id1, "a") + `]}`},
		{"the key was replaced", time.Second, auth.ErrSignature, 401, `{"error":"signature verification failed"}`},
		{"the resolver is unreachable", time.Second, resolve.ErrUnreachable, 503, `{"error":"the DID cannot be resolved now"}`},
		{"no message", time.Hour, auth.ErrSignature, 200, `{"messages":[]}`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRelay("")
				w := httptest.NewRecorder()
				go r.ServeHTTP(w, httptest.NewRequest("POST", fetchPath, strings.NewReader(signed(ann, "valid", "ann", `,"wait":60`))))
				time.Sleep(tt.arrival)
				synctest.Wait()
				r.verifier.refusal = tt.refusal
				r.store.messages = []storage.Message{message(id1, "a")}
				r.call(t, "POST", "/api/v1/messages", envelope)
				synctest.Wait()
				check(t, w.Result(), w.Body.String(), tt.status, tt.response)
			})
		})
	}
}

func FuzzFetchBody(f *testing.F) {
	for _, more := range []string{"", `,"limit":1`, `,"after":"` + id1 + `"`, `,"next":true`, `,"wait":60,"limit":1e3`, `,"after":"\ud800"`, `,"limit":1,"limit":2`} {
		f.Add(signed(ann, "valid", "ann", more))
	}
	f.Fuzz(func(t *testing.T, body string) {
		r := newRelay("")
		r.api.Mailbox = &mailbox.Service{Store: r.store} // without Waiters, so that no fetch waits
		r.addThree()
		res, response := r.call(t, "POST", fetchPath, body)
		if !json.Valid([]byte(response)) {
			t.Fatalf("response = %s", response)
		}
		switch res.StatusCode {
		case 200, 401, 503:
			if len(r.verifier.redeemed) != 1 {
				t.Fatalf("redeemed %v", r.verifier.redeemed)
			}
		case 400, 413:
		default:
			t.Fatalf("status = %d", res.StatusCode)
		}
	})
}

func TestOnlyAnOwnerThatAsksGetsItsLosses(t *testing.T) {
	const (
		fetch, report = "/api/v1/messages/fetch", "/delivery-policies/report"
		ask, named    = `,"losses":true`, `,"audience":"https://relay.example/didcomm"`
		losses        = `"losses":{"expired":{"count":3,"last":"2026-01-02T03:04:05Z"},"refused":{"count":0}}`
		message       = `{"id":"` + id1 + `","message":"m","received":"2026-01-02T03:04:05.000Z"}`
	)
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, tt := range []struct {
		name, path, signature, more string
		mail                        bool
		err                         error
		reads, status               int
		want                        string
	}{
		{"an ordinary fetch", fetch, "ann", "", false, nil, 0, 200, `{"messages":[]}`},
		{"an empty mailbox", fetch, "ann", ask, false, nil, 1, 200, `{` + losses + `,"messages":[]}`},
		{"before the mail", fetch, "ann", ask, true, nil, 1, 200, `{` + losses + `,"messages":[` + message + `]}`},
		{"the losses cannot be read", fetch, "ann", ask, true, errors.New("down"), 1, 200, `{"messages":[` + message + `]}`},
		{"a wrong value", fetch, "ann", `,"losses":1`, false, nil, 0, 400, `{"error":"losses must be true or false"}`},
		{"a wrong proof", fetch, "bob", ask, false, nil, 0, 401, `{"error":`},
		{"an ordinary report", report, "ann", named, false, nil, 0, 200, `{"targets":[],"deadLetters":[]}`},
		{"a report", report, "ann", named + ask, false, nil, 1, 200, `{"targets":[],"deadLetters":[],` + losses + `}`},
		{"a report with a wrong proof", report, "bob", named + ask, false, nil, 0, 401, `{"error":`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, reads := newRelay("https://relay.example/didcomm"), 0
			if tt.mail {
				r.store.messages = []storage.Message{{ID: id1, Received: at, Body: strings.NewReader("m")}}
			}
			r.api.Policies = &policyBook{}
			r.api.Report = func(context.Context, did.ID) (status.Routes, error) { return status.Routes{}, nil }
			r.api.Losses = func(_ context.Context, owner did.ID) (status.Losses, error) {
				reads++
				if owner != ann {
					t.Errorf("read the losses of %s, want %s", owner, ann)
				}
				return status.Losses{Expired: status.Loss{Count: 3, Last: at}, Left: status.Loss{Count: 9}}, tt.err
			}
			res, body := r.serve().call(t, "POST", tt.path, signed(ann, "valid", tt.signature, tt.more))
			if res.StatusCode != tt.status || !strings.HasPrefix(body, tt.want) || reads != tt.reads {
				t.Errorf("response = %d %s after %d reads, want %d %s after %d", res.StatusCode, body, reads, tt.status, tt.want, tt.reads)
			}
		})
	}
}

func TestARelayThatCountsNoLossesAnswersAsUsual(t *testing.T) {
	res, body := newRelay("").call(t, "POST", "/api/v1/messages/fetch", signed(ann, "valid", "ann", `,"losses":true`))
	check(t, res, body, 200, `{"messages":[]}`)
}

func TestAFetchWithSavedMailLearnsTheRoomAndDoesNotWait(t *testing.T) {
	for _, tt := range []struct {
		members, room string
		waits         time.Duration
	}{
		{``, "", time.Minute},
		{`,"saved":[]`, "1000", time.Minute},
		{`,"saved":["` + id1 + `"]`, "1000", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, start := newRelay(""), time.Now()
			r.api.Room = func(did.ID) int64 { return 1000 }
			res, _ := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", `,"wait":60`+tt.members))
			if got := res.Header.Get("Holdmail-Room"); got != tt.room || time.Since(start) != tt.waits {
				t.Errorf("%s: the room is %q after %v, want %q after %v", tt.members, got, time.Since(start), tt.room, tt.waits)
			}
		})
	}
	res, body := newRelay("").call(t, "POST", fetchPath, signed(ann, "valid", "ann", `,"saved":"all"`))
	check(t, res, body, 400, `{"error":"saved must be an array of ids"}`)
}
