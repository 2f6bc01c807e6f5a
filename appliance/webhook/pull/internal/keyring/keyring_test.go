package keyring

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
)

const setURL = "https://keys.example/"

// server answers each call with a body.
type server struct {
	body  string
	calls int
}

func (s *server) RoundTrip(*http.Request) (*http.Response, error) {
	s.calls++
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(s.body))}, nil
}

func listOf(id string) string {
	return fmt.Sprintf(`{"keys":[{"kty":"RSA","kid":%q,"e":"AQAB","n":%q}]}`, id, strings.Repeat("z", 344))
}

func newRing(path string, s *server) *Ring {
	r := &Ring{Path: path, Client: &http.Client{Transport: s}, Now: time.Now, Log: slog.New(slog.DiscardHandler), Arrived: func() {}}
	r.Load()
	return r
}

// ask returns the verdict on a key, after the call that it may cause.
func (r *Ring) ask(id string, arrived time.Time) error {
	time.Sleep(time.Millisecond)
	if _, err := r.key(setURL, id, arrived); errors.Is(err, signature.ErrNoKeys) {
		r.Await([]string{setURL})
	}
	_, err := r.key(setURL, id, arrived)
	return err
}

func TestAFloodOfUnknownKeysCausesFewCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{body: listOf("a")}
		r := newRing("", s)
		for i := range 3600 {
			time.Sleep(time.Second)
			if r.ask(fmt.Sprint(i), time.Now()) == nil {
				t.Fatal("an unknown key passes")
			}
		}
		if err := r.ask("a", time.Now()); err != nil || s.calls < 55 || s.calls > 70 {
			t.Errorf("the known key gives %v after %d calls in an hour, want about one a minute", err, s.calls)
		}
	})
}

func TestAWithdrawnKeyIsKeptForEarlierEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, s, began := filepath.Join(t.TempDir(), "keys"), &server{body: listOf("a")}, time.Now()
		want := func(id string, arrived time.Time, text string) {
			t.Helper()
			if err := newRing(path, s).ask(id, arrived); !strings.Contains(fmt.Sprint(err), text) {
				t.Errorf("the key %s after %v: %v, want %s", id, arrived.Sub(began), err, text)
			}
		}
		want("a", began, "<nil>")
		time.Sleep(2 * maxListAge)
		for _, s.body = range []string{`{"keys":[]}`, "<html>", `{"jwks_uri":"http://keys.example/"}`} {
			want("a", began.Add(time.Hour), "<nil>")
			want("a", time.Now(), signature.ErrNoKeys.Error())
		}
		s.body = listOf("b")
		want("b", time.Now(), "<nil>")
		want("a", began.Add(maxListAge), "<nil>")
		want("a", time.Now(), "withdrawn")
		time.Sleep(keepRetired)
		want("b", time.Now(), "<nil>")
		want("a", began, "unknown key")

		for _, damaged := range []string{"{", "null", `{"` + setURL + `":null}`} {
			if err := os.WriteFile(path, []byte(damaged), 0o600); err != nil {
				t.Fatal(err)
			}
			want("b", time.Now(), "<nil>")
		}
	})
}

func TestOnlyRS256Passes(t *testing.T) {
	r := newRing("", &server{body: listOf("a")})
	for _, algorithm := range []string{"none", "HS256", "PS256"} {
		token := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"alg":%q,"kid":"a"}`, algorithm)) + ".e30.c2ln"
		if _, err := r.Verify(setURL, token, time.Now()); !strings.Contains(fmt.Sprint(err), "not signed with RS256") {
			t.Errorf("%s: %v", algorithm, err)
		}
	}
}
