package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"
)

// answer is an HTTP answer that was read to its end.
type answer struct {
	Status int
	Header http.Header
	Body   []byte
}

// call sends one request and reads the whole answer. An answer that breaks off is
// an error. Any goroutine may call it.
func (r *relay) call(method, path, contentType string, body []byte) (answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second) // a fetch may wait for a minute
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, r.URL+path, bytes.NewReader(body))
	if err != nil {
		return answer{}, err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	return r.do(req)
}

// do sends req and reads the whole answer.
func (r *relay) do(req *http.Request) (answer, error) {
	resp, err := r.client.Do(req)
	if err != nil {
		return answer{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return answer{resp.StatusCode, resp.Header, body}, err
}

// refusal is an answer with another status than 200.
type refusal struct {
	Status     int
	Message    string // the text of the error
	RetryAfter string // the header, or ""
}

func (e *refusal) Error() string { return fmt.Sprintf("%d %s", e.Status, e.Message) }

// ask sends a request and decodes the JSON of a 200 into out. Any other answer is
// an error of type *refusal.
func (r *relay) ask(method, path, contentType string, body []byte, out any) error {
	a, err := r.call(method, path, contentType, body)
	if err != nil {
		return err
	}
	if a.Status == http.StatusOK {
		return json.Unmarshal(a.Body, out)
	}
	var said struct{ Error string }
	if err := json.Unmarshal(a.Body, &said); err != nil || said.Error == "" {
		return fmt.Errorf("%s %s: %d with a body that is no error: %q", method, path, a.Status, a.Body)
	}
	return &refusal{a.Status, said.Error, a.Header.Get("Retry-After")}
}

// deposit posts an envelope and returns the ids of its messages.
func (r *relay) deposit(packed []byte) ([]string, error) {
	var got struct{ IDs []string }
	err := r.ask(http.MethodPost, "/api/v1/messages", "application/didcomm-encrypted+json", packed, &got)
	return got.IDs, err
}

// challenge asks for a fresh challenge.
func (r *relay) challenge() (string, error) {
	var got struct{ Challenge string }
	err := r.ask(http.MethodGet, "/api/v1/challenge", "", nil, &got)
	return got.Challenge, err
}

// message is a message of a fetch.
type message struct {
	ID       string
	Message  string
	Received time.Time
}

// fetch gets a challenge and fetches all messages of w.
func (r *relay) fetch(w wallet) ([]message, error) {
	challenge, err := r.challenge()
	if err != nil {
		return nil, err
	}
	return r.fetchWith(w, challenge)
}

// fetchWith fetches with a given challenge.
func (r *relay) fetchWith(w wallet, challenge string) ([]message, error) {
	var got struct{ Messages []message }
	err := r.ask(http.MethodPost, "/api/v1/messages/fetch", "application/json", w.proof(challenge), &got)
	return got.Messages, err
}

// remove gets a challenge, removes the messages ids of w, and returns how many
// there were.
func (r *relay) remove(w wallet, ids ...string) (int, error) {
	challenge, err := r.challenge()
	if err != nil {
		return 0, err
	}
	return r.removeWith(w, challenge, ids...)
}

// removeWith removes with a given challenge.
func (r *relay) removeWith(w wallet, challenge string, ids ...string) (int, error) {
	var got struct{ Removed int }
	err := r.ask(http.MethodPost, "/api/v1/messages/remove", "application/json", w.proof(challenge, ids...), &got)
	return got.Removed, err
}

const packedType = "application/didcomm-encrypted+json"

func (r *relay) mustCallFrom(t testing.TB, address, method, path string, body []byte) answer {
	t.Helper()
	a, err := r.callFrom(address, method, path, body)
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", method, path, err, r.log)
	}
	return a
}

// callFrom makes a call with address as its source. An empty address sets no forwarding
// header.
func (r *relay) callFrom(address, method, path string, body []byte) (answer, error) {
	req, err := http.NewRequest(method, r.URL+path, bytes.NewReader(body))
	if err != nil {
		return answer{}, err
	}
	if address != "" {
		req.Header.Set("X-Forwarded-For", address)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/didcomm-encrypted+json")
	}
	return r.do(req)
}
