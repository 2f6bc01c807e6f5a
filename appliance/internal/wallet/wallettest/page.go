package wallettest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
)

// Page calls holdmail inbox as its script does.
type Page struct{ URL, Secret string }

// OpenPage starts a session with a link.
func OpenPage(t testing.TB, link string) Page {
	t.Helper()
	url, secret, _ := strings.Cut(strings.TrimSpace(link), "#")
	return Page{url, Ask[struct{ Session string }](t, Page{url, secret}, "session", "").Session}
}

// Post makes a call, and returns the response with its body.
func Post[In any](t testing.TB, p Page, name string, in In) (*http.Response, []byte) {
	t.Helper()
	body, errJSON := json.Marshal(in)
	r, err := http.NewRequest(http.MethodPost, p.URL+name, bytes.NewReader(body))
	if err := errors.Join(errJSON, err); err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+p.Secret)
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if body, err = io.ReadAll(res.Body); err != nil {
		t.Fatal(err)
	}
	return res, body
}

// Ask is like Post for a call that must succeed with JSON.
func Ask[Out, In any](t testing.TB, p Page, name string, in In) (out Out) {
	t.Helper()
	if res, body := Post(t, p, name, in); res.StatusCode != http.StatusOK || json.Unmarshal(body, &out) != nil {
		t.Fatalf("%s: got %s %.200q, want JSON", name, res.Status, body)
	}
	return out
}

// Submit sends the files of the attempt with a token, and returns its outcome. That is the zero value if the call fails.
func Submit[T any](p Page, token string, files io.Reader) (outcome T) {
	r, _ := http.NewRequest(http.MethodPost, p.URL+"submit", files)
	r.Header.Set("Authorization", "Bearer "+p.Secret)
	r.Header.Set("Holdmail-Token", token)
	if res, err := http.DefaultClient.Do(r); err == nil {
		defer res.Body.Close()
		json.NewDecoder(res.Body).Decode(&outcome)
	}
	return outcome
}
