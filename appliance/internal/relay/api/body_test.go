package api_test

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/network/unbase64"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
)

func gzipped(t testing.TB, text string) string {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func deflated(t testing.TB, text string) string {
	t.Helper()
	var b bytes.Buffer
	w := zlib.NewWriter(&b)
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func unbased(text string) string { return string(unbase64.Append(nil, []byte(text))) }

// incompressible returns n bytes of text that cannot be compressed much.
func incompressible(n int) string {
	noise := rand.NewChaCha8([32]byte{})
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(noise.Uint64() % 128)
	}
	return string(b)
}

func TestBody(t *testing.T) {
	const limit = 100_000
	exact, over := strings.Repeat("a", limit), strings.Repeat("a", limit+1)
	noise := incompressible(limit)
	for _, tt := range []struct {
		name     string
		encoding string
		sent     string
		want     string
		status   int // 0 means success
	}{
		{"empty", "", "", "", 0},
		{"text", "", "abc", "abc", 0},
		{"identity", "identity", "abc", "abc", 0},
		{"exactly the limit", "", exact, exact, 0},
		{"one byte over", "", over, "", 413},
		{"gzip", "gzip", gzipped(t, "abc"), "abc", 0},
		{"gzip in capitals", " GZIP", gzipped(t, "abc"), "abc", 0},
		{"gzip of two members", "gzip", gzipped(t, "abc") + gzipped(t, "def"), "abcdef", 0},
		{"gzip of exactly the limit", "gzip", gzipped(t, exact), exact, 0},
		{"gzip that is larger than the limit", "gzip", gzipped(t, noise), noise, 0},
		{"gzip one byte over", "gzip", gzipped(t, over), "", 413},
		{"gzip bomb", "gzip", gzipped(t, strings.Repeat("a", 1<<20)), "", 413},
		{"gzip of many empty members", "gzip", strings.Repeat(gzipped(t, ""), 2*limit/len(gzipped(t, ""))), "", 413},
		{"gzip cut short", "gzip", gzipped(t, exact)[:50], "", 400},
		{"gzip with a wrong checksum", "gzip", strings.Replace(gzipped(t, "abc"), gzipped(t, "abc")[20:], "xxxxxxxx", 1), "", 400},
		{"gzip with trailing data", "gzip", gzipped(t, "abc") + "tail", "", 400},
		{"invalid gzip", "gzip", "abc", "", 400},
		{"JSON that is labelled as gzip", "gzip", `{"a":1}`, "", 400},
		{"empty gzip", "gzip", "", "", 400},
		{"deflate", "deflate", deflated(t, "abc"), "abc", 0},
		{"deflate of exactly the limit", "deflate", deflated(t, exact), exact, 0},
		{"deflate one byte over", "deflate", deflated(t, over), "", 413},
		{"deflate with trailing data", "deflate", deflated(t, "abc") + "tail", "", 400},
		{"deflate cut short", "deflate", deflated(t, "abc")[:5], "", 400},
		{"unbase64", "x-unbase64", unbased("abc"), "abc", 0},
		{"unbase64 of exactly the limit", "x-unbase64", unbased(exact), exact, 0},
		{"unbase64 of noise", "x-unbase64", unbased(noise), noise, 0},
		{"unbase64 one byte over", "x-unbase64", unbased(over), "", 413},
		{"unbase64 cut short", "x-unbase64", unbased(exact)[:50], "", 400},
		{"JSON that is labelled as unbase64", "x-unbase64", `{"a":1}`, "", 400},
		{"another encoding", "br", "abc", "", 415},
		{"two encodings", "gzip, gzip", gzipped(t, gzipped(t, "abc")), "", 415},
		{"byte order mark", "", "\uFEFF{}", "{}", 0},
		{"byte order mark in gzip", "gzip", gzipped(t, "\uFEFF{}"), "{}", 0},
		{"not UTF-8", "", "{\"a\":\"\xff\"}", "", 400},
		{"surrogates in UTF-8", "", "\xed\xa0\x80", "", 400},
	} {
		for _, declared := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/declared=%v", tt.name, declared), func(t *testing.T) {
				r := httptest.NewRequest("POST", "/", strings.NewReader(tt.sent))
				if !declared {
					r.ContentLength = -1
				}
				if tt.encoding != "" {
					r.Header.Set("Content-Encoding", tt.encoding)
				}
				got, err := api.Body(r, limit)
				checkStatus(t, err, tt.status)
				if string(got) != tt.want {
					t.Errorf("body of %d bytes, want %d", len(got), len(tt.want))
				}
			})
		}
	}
}

func TestAGatewayMayHaveInflatedABody(t *testing.T) {
	const text = `{"a":1}`
	for _, tt := range []struct {
		sent   string
		status int
	}{{text, 0}, {gzipped(t, text), 0}, {text + " ", 413}, {"abc", 400}} {
		r := httptest.NewRequest("POST", "/", strings.NewReader(tt.sent))
		r.Header.Set("Content-Encoding", "gzip")
		r.Header.Set("Sec-Fetch-Mode", "cors")
		got, err := api.Body(r, int64(len(text)))
		checkStatus(t, err, tt.status)
		if err == nil && string(got) != text {
			t.Errorf("Body = %q, want %q", got, text)
		}
	}
}

// checkStatus fails the test unless err is an *api.Error with this status, or nil if
// status is 0.
func checkStatus(t testing.TB, err error, status int) {
	t.Helper()
	e, ok := errors.AsType[*api.Error](err)
	if ok != (status != 0) || ok && e.Status != status {
		t.Errorf("error = %v, want status %d", err, status)
	}
}

func TestBodyIsNotReadIfItsDeclaredLengthIsOverTheLimit(t *testing.T) {
	r := httptest.NewRequest("POST", "/", iotest.ErrReader(errors.New("the body was read")))
	r.ContentLength = 101
	_, err := api.Body(r, 100)
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Status != 413 || !e.Close {
		t.Errorf("error = %+v", err)
	}
}

func TestADeclaredLengthAloneDoesNotAllocateMemory(t *testing.T) {
	r := httptest.NewRequest("POST", "/", nil)
	r.ContentLength = 5 << 20
	r.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
	allocated := allocatedBy(func() {
		_, err := api.Body(r, 5<<20)
		checkStatus(t, err, 400)
	})
	if allocated > 64<<10 {
		t.Errorf("%d bytes were allocated for a body that did not arrive", allocated)
	}
}

func TestTheBufferOfABodyHasItsDeclaredLength(t *testing.T) {
	const size = 1<<20 + 1
	text := strings.Repeat("a", size)
	for end, sent := range map[string]io.Reader{
		"with the last byte":  iotest.DataErrReader(strings.NewReader(text)),
		"after the last byte": strings.NewReader(text),
	} {
		r := httptest.NewRequest("POST", "/", sent)
		r.ContentLength = size
		body, err := api.Body(r, 5<<20)
		if len(body) != size || cap(body) > size+1 || err != nil {
			t.Errorf("io.EOF %s: Body = %d bytes with a capacity of %d, %v; want %d", end, len(body), cap(body), err, size)
		}
	}
}

// allocatedBy returns how many bytes are allocated, by any goroutine, while f runs.
func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestAnIncompleteBodyIsABadRequest(t *testing.T) {
	r := httptest.NewRequest("POST", "/", io.MultiReader(strings.NewReader("abc"), iotest.ErrReader(io.ErrUnexpectedEOF)))
	_, err := api.Body(r, 100)
	checkStatus(t, err, 400)
	r.Header.Set("Content-Encoding", "gzip")
	_, err = api.Body(r, 100)
	checkStatus(t, err, 400)
}

// timeoutError is a net.Error for a timeout.
type timeoutError struct{ error }

func (timeoutError) Timeout() bool   { return true }
func (timeoutError) Temporary() bool { return false }

func TestTheCauseOfAReadErrorDeterminesTheStatus(t *testing.T) {
	for _, tt := range []struct {
		err    error
		status int
	}{
		{timeoutError{errors.New("i/o timeout")}, 408},
		{membudget.ErrPreempted, 503},
		{io.ErrUnexpectedEOF, 400},
	} {
		for _, encoding := range []string{"", "gzip"} {
			r := httptest.NewRequest("POST", "/", io.MultiReader(strings.NewReader("\x1f\x8b"), iotest.ErrReader(tt.err)))
			r.Header.Set("Content-Encoding", encoding)
			_, err := api.Body(r, 100)
			checkStatus(t, err, tt.status)
		}
	}
}

func TestBodyReservesItsMemory(t *testing.T) {
	const limit = 5 << 20
	exact := strings.Repeat("a", limit)
	for _, tt := range []struct {
		name, encoding, sent string
		declared             int64
	}{
		{"declared", "", exact, limit},
		{"declared, below the limit", "", exact[:4<<20], 4 << 20},
		{"undeclared", "", exact, -1},
		{"gzip", "gzip", gzipped(t, exact), -1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				for memory, status := range map[int64]int{footprint.Body(limit): 0, limit: 503} {
					max := membudget.MinLimit(memory)
					budget := membudget.NewBudget(membudget.MinTotal(max))
					reservation := budget.Open(nil, quota.Limit{Name: "ann", Max: max})
					r := httptest.NewRequest("POST", "/", strings.NewReader(tt.sent)) // io.EOF comes after the last byte
					r.ContentLength = tt.declared
					r.Header.Set("Content-Encoding", tt.encoding)
					body, err := api.Body(r.WithContext(request.NewContext(r.Context(), &request.Info{Memory: reservation})), limit)
					checkStatus(t, err, status)
					if err != nil {
						continue
					}
					if reservation.Reserve(memory) == nil {
						t.Error("the memory of the body is not reserved")
					}
					reservation.Free(int64(cap(body)))
					if reservation.Reserve(memory) != nil {
						t.Errorf("more than the %d bytes of the body are reserved", cap(body))
					}
				}
			})
		})
	}
}

func TestABodyWaitsTenSecondsForMemory(t *testing.T) {
	const size = 1 << 20
	for freed, status := range map[time.Duration]int{9 * time.Second: 0, 11 * time.Second: 503} {
		synctest.Test(t, func(t *testing.T) {
			budget := membudget.NewBudget(2 * size)
			other, own := budget.Open(nil), budget.Open(func() {})
			if err := other.Reserve(size); err != nil {
				t.Fatal(err)
			}
			other.Received() // it cannot be preempted
			time.AfterFunc(freed, other.Close)
			r := httptest.NewRequest("POST", "/", iotest.DataErrReader(strings.NewReader(strings.Repeat("a", size))))
			start := time.Now()
			_, err := api.Body(r.WithContext(request.NewContext(t.Context(), &request.Info{Memory: own})), size)
			checkStatus(t, err, status)
			if took, want := time.Since(start), min(freed, 10*time.Second); took != want {
				t.Errorf("Body returned after %v, want %v", took, want)
			}
		})
	}
}
