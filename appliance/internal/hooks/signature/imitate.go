package signature

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// Event is what the owner of a hook wants to try it with.
type Event struct {
	URL        string // has no query
	ID         string
	Body       []byte // is nil for an object that has only the type, and what Conditions want
	Conditions []string
	// Type replaces the type in the body, if the sender has it there.
	Type string
	// DefaultType is for an event that has no type otherwise. It does not change a Body.
	DefaultType string
}

// Imitate returns the request with which the sender would post an event. The zero Sender signs nothing. Its URL may have
// a query.
func (s Sender) Imitate(e Event, secret string, now time.Time) (r webhook.Request, err error) {
	if e.Type != "" && !s.HasTypes() {
		return r, errors.New("the sender names no type of event")
	}
	r = webhook.Request{Method: http.MethodPost, URL: e.URL}
	if r.Body, err = s.bodyOf(e); err != nil {
		return r, err
	}
	r.Headers = [][2]string{{"Content-Type", contentType(r.Body)}}
	if s.Name == "" {
		return r, nil
	}
	_, inBody := s.typeIn(r.Body)
	if name := cmp.Or(e.Type, inBody, e.DefaultType, s.pingType); name != "" && s.typeHeader != "" {
		r.Headers = append(r.Headers, [2]string{s.typeHeader, s.forHeader(name)})
	}
	if len(s.idHeaders) > 0 {
		r.Headers = append(r.Headers, [2]string{s.idHeaders[0], e.ID})
	}
	fill := strings.NewReplacer("{id}", e.ID, "{time}", now.UTC().Format(time.RFC3339Nano))
	for _, line := range s.usualHeaders {
		name, value, _ := strings.Cut(line, ": ")
		r.Headers = append(r.Headers, [2]string{name, fill.Replace(value)})
	}
	keys, err := s.keys(secret)
	if err != nil {
		return r, err
	}
	s.signNew(&r, e.ID, slices.DeleteFunc(keys, func(key []byte) bool { return key == nil }), now)
	return r, nil
}

// bodyOf returns the body of an event, with its type if the sender has that in the body.
func (s Sender) bodyOf(e Event) ([]byte, error) {
	body, name := e.Body, e.Type
	if body == nil && s.usualBody != "" {
		return []byte(s.usualBody), nil
	}
	if body == nil {
		body, name = eventfilter.Example(e.Conditions), cmp.Or(e.Type, e.DefaultType)
	}
	field, present := s.typeIn(body)
	if name == "" || name == present || len(s.typeFields) == 0 || s.isOnlyForHeader(name) {
		return body, nil
	}
	if e.Body == nil && s.envelope != "" {
		body = eventfilter.Example(append(slices.Clip(e.Conditions), s.envelope))
	}
	if e.Body == nil || field == "" {
		field = s.typeFields[0]
	}
	body, err := eventfilter.Document(body).With(strings.Split(field, "."), name)
	if err != nil && e.Body == nil && len(e.Conditions) > 0 { // no event of the sender meets them, as the filter will say
		e.Conditions = nil
		return s.bodyOf(e)
	}
	if err != nil {
		return nil, fmt.Errorf("%s has the type in the field %s of the body: %w", s.Name, field, err)
	}
	return body, nil
}

// hookSuffix ends the names in the header of GitLab, which is the only sender with two names for a type.
const hookSuffix = " Hook"

func (s Sender) isOnlyForHeader(name string) bool {
	return s.hasTwoNames() && strings.HasSuffix(strings.ToLower(name), strings.ToLower(hookSuffix))
}

// forHeader returns Tag Push Hook for tag_push, if the sender has two names.
func (s Sender) forHeader(name string) string {
	if !s.hasTwoNames() || s.isOnlyForHeader(name) {
		return name
	}
	if name == "build" {
		name = "job"
	}
	letters := []rune(strings.ReplaceAll(name, "_", " "))
	for i, c := range letters {
		if i == 0 || letters[i-1] == ' ' {
			letters[i] = unicode.ToUpper(c)
		}
	}
	return string(letters) + hookSuffix
}

const formType = "application/x-www-form-urlencoded"

// contentType guesses the type of a body. One that begins like JSON is meant as JSON.
func contentType(body []byte) string {
	text := bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
	if bytes.HasPrefix(text, []byte("{")) || bytes.HasPrefix(text, []byte("[")) || json.Valid(text) {
		return "application/json"
	}
	if bytes.HasPrefix(text, []byte("<xml>")) {
		return "text/xml"
	}
	if _, err := url.ParseQuery(string(body)); err == nil && bytes.Contains(text, []byte("=")) && !bytes.ContainsAny(text, " \n<") {
		return formType
	}
	return http.DetectContentType(body)
}

// firstSigner adds the first signature to a request, and the headers that it needs. It gets at least one key.
type firstSigner func(r *webhook.Request, id string, keys [][]byte, now time.Time)

// signedBy returns the firstSigner of a sender that signs a new request as it signs any other.
func signedBy(sign func(webhook.Request, [][]byte, string, time.Time) [][2]string) firstSigner {
	return func(r *webhook.Request, _ string, keys [][]byte, now time.Time) {
		r.Headers = append(r.Headers, sign(*r, keys, r.URL, now)...)
	}
}

// newStandard signs with each key, because only a real event shows how its sender derives the key.
func newStandard(prefix string) firstSigner {
	return func(r *webhook.Request, id string, keys [][]byte, now time.Time) {
		named := webhook.Request{Body: r.Body, Headers: [][2]string{{prefix + "Id", id}, {prefix + "Signature", "none"}}}
		r.Headers = slices.DeleteFunc(r.Headers, func(h [2]string) bool { return h[0] == prefix+"Id" })
		r.Headers = append(r.Headers, signStandard(named, keys, "", now)...)
	}
}

// newGitLab signs with a signing token, and sends a secret token as it is. The last key is the secret itself.
func newGitLab(r *webhook.Request, id string, keys [][]byte, now time.Time) {
	r.Headers = append(r.Headers, [2]string{"Idempotency-Key", id})
	if secret := string(keys[len(keys)-1]); len(keys) == 1 || !strings.HasPrefix(secret, "whsec_") {
		r.Headers = append(r.Headers, [2]string{"X-Gitlab-Token", secret})
		return
	}
	newStandard("Webhook-")(r, id, keys[:1], now)
}

func newTwilio(r *webhook.Request, id string, keys [][]byte, now time.Time) {
	if kind, _ := header(*r, "Content-Type"); kind != formType {
		r.URL += fmt.Sprintf("?bodySHA256=%x", sha256.Sum256(r.Body))
	}
	signedBy(signTwilio)(r, id, keys, now)
}

func newHub(name string) firstSigner {
	return func(r *webhook.Request, _ string, keys [][]byte, _ time.Time) {
		r.Headers = append(r.Headers, [2]string{name, "sha256=" + hex.EncodeToString(mac(sha256.New, keys[0], [][]byte{r.Body}))})
	}
}

// newGitHub also signs with SHA-1, which older programs check.
func newGitHub(r *webhook.Request, id string, keys [][]byte, now time.Time) {
	newHub("X-Hub-Signature-256")(r, id, keys, now)
	r.Headers = append(r.Headers, [2]string{"X-Hub-Signature", "sha1=" + hex.EncodeToString(mac(sha1.New, keys[0], [][]byte{r.Body}))})
}

func newBase64(name string) firstSigner {
	return func(r *webhook.Request, _ string, keys [][]byte, _ time.Time) {
		r.Headers = append(r.Headers, [2]string{name, base64.StdEncoding.EncodeToString(mac(sha256.New, keys[0], [][]byte{r.Body}))})
	}
}

// leaveUnsigned is for a sender that signs with a private key.
func leaveUnsigned(*webhook.Request, string, [][]byte, time.Time) {}
