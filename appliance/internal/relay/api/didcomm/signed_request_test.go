package didcomm_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/storage"
)

const (
	fetchPath  = "/api/v1/messages/fetch"
	removePath = "/api/v1/messages/remove"
)

// fetch and remove share these responses.
func TestInvalidSignedRequests(t *testing.T) {
	for _, tt := range []struct {
		name, body string
		status     int
		message    string
		redeemed   bool
	}{
		{"an empty body", ``, 400, "body is not a JSON object", false},
		{"an array", `[]`, 400, "body is not a JSON object", false},
		{"cut short", `{"did":"did:cid:ann","challenge":"valid","signature":"ann"`, 400, "body is not a JSON object", false},
		{"no did", `{"challenge":"valid","signature":"ann","ids":[]}`, 400, "did, challenge and signature are required", false},
		{"no challenge", `{"did":"did:cid:ann","signature":"ann","ids":[]}`, 400, "did, challenge and signature are required", false},
		{"no signature", `{"did":"did:cid:ann","challenge":"valid","ids":[]}`, 400, "did, challenge and signature are required", false},
		{"a number", `{"did":"did:cid:ann","challenge":"valid","signature":1,"ids":[]}`, 400, "did, challenge and signature are required", false},
		{"null", `{"did":null,"challenge":"valid","signature":"ann","ids":[]}`, 400, "did, challenge and signature are required", false},
		{"an empty did", signed("", "valid", "ann", `,"ids":[]`), 400, "did, challenge and signature are required", false},
		{"an empty challenge", signed(ann, "", "ann", `,"ids":[]`), 400, "did, challenge and signature are required", false},
		{"an empty signature", signed(ann, "valid", "", `,"ids":[]`), 400, "did, challenge and signature are required", false},
		{"letter case counts", `{"DID":"did:cid:ann","challenge":"valid","signature":"ann","ids":[]}`, 400, "did, challenge and signature are required", false},
		{"not UTF-8", "{\"did\":\"\xff\"}", 400, "body is not UTF-8", false},
		{"over the limit", strings.Repeat(" ", 2<<20+1), 413, "body is over the limit of 2097152 bytes", false},
		{"invalid challenge", signed(ann, "invalid", "ann", `,"ids":[]`), 401, "invalid or expired challenge", true},
		{"wrong signature", signed(ann, "valid", "bob", `,"ids":[]`), 401, "signature verification failed", true},
		{"no DID", signed("ann", "valid", "ann", `,"ids":[]`), 400, "did is not a bare DID", true},
		{"DID with a query", signed(ann+"?versionId=1", "valid", "ann", `,"ids":[]`), 400, "did is not a bare DID", true},
		{"unreachable resolver", signed("did:cid:unreachable", "valid", "ann", `,"ids":[]`), 503, "the DID cannot be resolved now", true},
	} {
		for _, path := range []string{fetchPath, removePath} {
			t.Run(tt.name+path, func(t *testing.T) {
				r := newRelay("")
				res, body := r.call(t, "POST", path, tt.body)
				check(t, res, body, tt.status, fmt.Sprintf(`{"error":%q}`, tt.message))
				if got := len(r.verifier.redeemed) == 1; got != tt.redeemed {
					t.Errorf("used up the challenge: %v, want %v", got, tt.redeemed)
				}
				if retry := res.Header.Get("Retry-After") != ""; retry != (tt.status == 503) {
					t.Errorf("Retry-After = %q", res.Header.Get("Retry-After"))
				}
			})
		}
	}
}

func TestTheContentTypeOfASignedRequestIsIgnored(t *testing.T) {
	body := "\uFEFF \n" + `{"x":{"did":1},"\u0064id":"did:cid:\u0061nn","challenge":"valid","signature":"ann","ids":["` + id1 + `"]}`
	for _, mediaType := range []string{"application/json", "text/plain", ""} {
		r := newRelay("")
		res, response := r.call(t, "POST", removePath, body, "Content-Type", mediaType)
		check(t, res, response, 200, `{"removed":1}`)
		want := auth.Proof{DID: ann, Challenge: "valid", Signature: "ann"}
		if len(r.verifier.redeemed) != 1 || r.verifier.redeemed[0] != want {
			t.Errorf("redeemed %+v", r.verifier.redeemed)
		}
	}
}

func TestAnErrorOfRedeemIsAnswered(t *testing.T) {
	r := newRelay("")
	r.verifier.err = fmt.Errorf("redeeming: %w", storage.ErrClosed)
	res, body := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", ""))
	check(t, res, body, 503, `{"error":"storage is closed"}`)
}

func TestRemove(t *testing.T) {
	r := newRelay("")
	res, body := r.call(t, "POST", removePath, signed(ann, "valid", "ann", fmt.Sprintf(`,"ids":[1,%q,"no id",null,[%q],{"a":%[2]q,"a":1},%[2]q,true]`, id2, id1)))
	check(t, res, body, 200, `{"removed":2}`)
	if want := []string{ann + ": " + id2 + " " + id1}; !slices.Equal(r.store.removals, want) {
		t.Errorf("removals = %q, want %q", r.store.removals, want)
	}
	res, body = r.call(t, "POST", removePath, signed(ann, "valid", "ann", `,"ids":[]`))
	check(t, res, body, 200, `{"removed":0}`)
}

// A store keeps room for the owners that have removed mail, and a self-test must not count as one.
func TestOnlyARemovalWithTheHeaderIsASelftest(t *testing.T) {
	for header, want := range map[string]bool{"": false, "1": true} {
		r := newRelay("")
		res, body := r.call(t, "POST", removePath, signed(ann, "valid", "ann", `,"ids":["`+id1+`"]`), "Holdmail-Selftest", header)
		check(t, res, body, 200, `{"removed":1}`)
		if r.store.selftest != want {
			t.Errorf("with the header %q, self-test = %v, want %v", header, r.store.selftest, want)
		}
	}
}

func TestRemoveWithoutAnArrayOfIDsSpendsTheChallenge(t *testing.T) {
	for _, challenge := range []string{"valid", "invalid"} {
		for _, more := range []string{``, `,"ids":null`, `,"ids":"` + id1 + `"`, `,"ids":{}`, `,"ids":1`} {
			r := newRelay("")
			res, body := r.call(t, "POST", removePath, signed(ann, challenge, "ann", more))
			check(t, res, body, 400, `{"error":"ids array is required"}`)
			if len(r.verifier.redeemed) != 1 || len(r.store.removals) != 0 {
				t.Errorf("%s: redeemed %v, removed %v", more, r.verifier.redeemed, r.store.removals)
			}
		}
	}
}

func TestFetch(t *testing.T) {
	r := newRelay("")
	res, body := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", ""))
	check(t, res, body, 200, `{"messages":[]}`)
	if got := res.Header.Get("Cache-Control"); got != "no-store" {
		t.Errorf("Cache-Control = %q", got)
	}
	r.store.messages = []storage.Message{message(id1, "a\"\\\n\x01é"), message(id2, "")}
	res, body = r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", ""))
	check(t, res, body, 200, `{"messages":[`+
		`{"id":"`+id1+`","message":"a\"\\\n\u0001é","received":"2026-01-02T03:04:05.678Z"},`+
		`{"id":"`+id2+`","message":"","received":"2026-01-02T03:04:05.678Z"}]}`)
	res, body = r.call(t, "POST", fetchPath, signed("did:cid:bob", "valid", "ann", ""))
	check(t, res, body, 200, `{"messages":[]}`)
}

// parts is a body that is written in parts, and may then fail.
type parts struct {
	text [][]byte
	err  error
}

func (p parts) WriteTo(w io.Writer) (written int64, err error) {
	for _, text := range p.text {
		n, err := w.Write(text)
		written += int64(n)
		if err != nil {
			return written, err
		}
	}
	return written, p.err
}

func TestFetchLeavesOutRemovedAndDamagedMessages(t *testing.T) {
	const remaining = `{"id":"` + id2 + `","message":"b","received":"2026-01-02T03:04:05.678Z"}`
	gone := message(id1, "")
	gone.Body = parts{err: fmt.Errorf("reading: %w", storage.ErrGone)}
	damaged := message(id1, "")
	damaged.Body = parts{err: fmt.Errorf("reading: %w", storage.ErrDamaged)}
	for _, tt := range []struct {
		name     string
		messages []storage.Message
		want     string
	}{
		{"alone", []storage.Message{gone}, `{"messages":[]}`},
		{"before another", []storage.Message{gone, message(id2, "b")}, `{"messages":[` + remaining + `]}`},
		{"damaged, before another", []storage.Message{damaged, message(id2, "b")}, `{"messages":[` + remaining + `]}`},
		{"after another", []storage.Message{message(id2, "b"), gone}, `{"messages":[` + remaining + `]}`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := newRelay("")
			r.store.messages = tt.messages
			res, body := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", ""))
			check(t, res, body, 200, tt.want)
		})
	}
}

func TestFetchClosesTheConnectionAfterALateError(t *testing.T) {
	big := strings.Repeat("x", 40<<10) // larger than the buffer of the list
	last := message(id2, "")
	for name, tt := range map[string]struct {
		body io.WriterTo
		err  error
	}{
		"the list fails":                        {parts{text: [][]byte{{'b'}}}, errors.New("disk trouble")},
		"a body fails":                          {parts{text: [][]byte{{'b'}}, err: errors.New("disk trouble")}, nil},
		"a message is removed while it is read": {parts{text: [][]byte{{'b'}}, err: storage.ErrGone}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRelay("")
			last.Body = tt.body
			r.store.messages, r.store.err = []storage.Message{message(id1, big), last}, tt.err
			server := httptest.NewServer(r)
			defer server.Close()
			res, err := http.Post(server.URL+fetchPath, "application/json", strings.NewReader(signed(ann, "valid", "ann", "")))
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			if body, err := io.ReadAll(res.Body); err == nil {
				t.Errorf("status %d, and %d bytes that seem complete", res.StatusCode, len(body))
			}
		})
	}
}

func TestFetchAnswersAnEarlyError(t *testing.T) {
	r := newRelay("")
	broken := message(id1, "")
	broken.Body = parts{text: [][]byte{{'b'}}, err: storage.ErrGone}
	r.store.messages = []storage.Message{broken}
	res, body := r.call(t, "POST", fetchPath, signed(ann, "valid", "ann", ""))
	check(t, res, body, 503, `{"error":"the mailbox changed while it was read"}`)
}

func TestFetchNeedsLittleMemory(t *testing.T) {
	r := newRelay("")
	body := parts{text: slices.Repeat([][]byte{bytes.Repeat([]byte{'"'}, 64<<10)}, 16)}
	r.store.messages = slices.Repeat([]storage.Message{{ID: id1, Body: body}}, 4)
	req := httptest.NewRequest("POST", fetchPath, strings.NewReader(signed(ann, "valid", "ann", "")))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	r.ServeHTTP(&discardWriter{}, req)
	runtime.ReadMemStats(&after)
	allocated := after.TotalAlloc - before.TotalAlloc
	if allocated > 128<<10 {
		t.Errorf("a fetch of 4 MiB allocates %d bytes", allocated)
	}
}

// discardWriter is a response writer that discards the body.
type discardWriter struct{ header http.Header }

func (b *discardWriter) Header() http.Header {
	if b.header == nil {
		b.header = http.Header{}
	}
	return b.header
}
func (*discardWriter) WriteHeader(int)             {}
func (*discardWriter) Write(p []byte) (int, error) { return len(p), nil }

func FuzzRemoveBody(f *testing.F) {
	for _, body := range []string{
		signed(ann, "valid", "ann", ""), signed(ann, "valid", "ann", `,"ids":["`+id1+`"]`), signed(ann, "valid", "ann", `,"ids":[[]]`),
		`{"did":1}`, `{"DID":"did:cid:ann"}`, `{`, `[]`, `{"did":"\ud800","challenge":"","signature":""}`,
	} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		r := newRelay("")
		res, response := r.call(t, "POST", removePath, body)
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
		// The decoder of the standard library is less strict with names, so its errors
		// are errors here too.
		var object map[string]any
		if json.Unmarshal([]byte(strings.TrimPrefix(body, "\uFEFF")), &object) != nil && len(r.verifier.redeemed) != 0 {
			t.Fatal("a body with invalid JSON used up a challenge")
		}
	})
}
