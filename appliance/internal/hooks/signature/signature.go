// Package signature checks the signatures of well-known senders of webhooks, and makes new ones in the same form.
// Its table of senders also has their ids of events, their types, their time limits and their probes.
//
// It does not know where secrets are kept, nor whether a request came before. It does no I/O.
package signature

import (
	"cmp"
	"crypto/hmac"
	"errors"
	"fmt"
	"hash"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// Tolerance is how far the time in a signature may be from the time of arrival. The senders' libraries allow as much.
const Tolerance = 5 * time.Minute

// ErrWrong means that a request has a signature, and that no secret gives it.
var ErrWrong = errors.New("its signature does not match the secret")

var errWrongToken = errors.New("its token does not match the secret")

// These begin the error for a request that lacks a part of its signature. Journals have stored the texts.
const (
	missingHeader    = "it lacks the header "
	missingParameter = "it lacks the parameter "
)

// IsMissing reports whether the text of an error of Check means that the request is unsigned.
func IsMissing(text string) bool { return hasAnyPrefix(text, missingHeader, missingParameter) }

// claim is a signature as a request has it.
type claim struct {
	hash     func() hash.Hash
	signed   [][]byte // the parts of the text that is signed, behind the URL of the hook if withURL is set
	orSigned [][]byte // is another text that the sender may have signed instead, or nil
	withURL  bool
	time     string   // in Unix seconds, which is a part of signed; "" if the sender signs no time
	macs     [][]byte // of which one must be right
}

// Proof is what a valid signature covers. A token covers nothing, and its Proof has the body to tell events apart.
type Proof struct {
	Signed [][]byte // the parts of the signed text. Where one ends and the next begins is not signed.
	Timed  bool     // the text has the time at which it was sent, so that each resend has another
	ID     string   // of the event, if the sender has it in a header that is not signed; otherwise ""
}

// Arrival is a request as it came to a relay.
type Arrival struct {
	Request  webhook.Request
	Received time.Time
	URLs     []string // the URLs of its hook, without a path below it and without a query
	Below    string   // what followed the URL of the hook
	// VerifyToken checks the signature of a JWT with a key of a set in KeySets, as of the time of arrival. It returns the
	// channels of a bot for which that key may sign; empty means all. Check passes its error on.
	VerifyToken func(set, token string) (endorsed []string, err error)
}

// Check returns an error unless one of the secrets has signed a request when it arrived, or is its token.
func (s Sender) Check(a Arrival, secrets []string) (Proof, error) {
	if s.check != nil {
		return s.check(s, a, secrets)
	}
	if s.hasToken(a.Request, secrets) {
		return Proof{Signed: [][]byte{a.Request.Body}, ID: s.id(a.Request)}, nil
	}
	c, err := s.read(a.Request)
	if err != nil && s.tokenHeader != "" {
		_, err = header(a.Request, s.tokenHeader)
		err = cmp.Or(err, errWrongToken)
	}
	if err != nil {
		return Proof{}, err
	}
	urls := []string{""}
	wrong := ErrWrong
	if c.withURL {
		c.signed = append([][]byte{[]byte(a.Below)}, c.signed...)
		urls = withPorts(a.URLs)
		wrong = fmt.Errorf("%w, or the sender has called another URL than that of the hook", ErrWrong)
	}
	matches := func(secret string) bool { return len(s.matching(c, secret, urls)) > 0 }
	valid := slices.ContainsFunc(secrets, matches)
	if !valid && c.orSigned != nil {
		c.signed = c.orSigned
		valid = slices.ContainsFunc(secrets, matches)
	}
	if !valid {
		return Proof{}, wrong
	}
	if c.time == "" {
		return Proof{Signed: c.signed, ID: s.id(a.Request)}, nil
	}
	return Proof{Signed: c.signed, Timed: true}, s.checkTime(c.time, a.Received)
}

// id returns the id of an event. A request without one is still valid.
func (s Sender) id(r webhook.Request) string {
	for _, name := range s.idHeaders {
		if id, err := header(r, name); err == nil {
			return id
		}
	}
	return ""
}

// matching returns the indexes of the keys of a secret that give a signature of the claim.
func (s Sender) matching(c claim, secret string, urls []string) (indexes []int) {
	keys, _ := s.keys(secret) // a malformed secret has none
	for i, key := range keys {
		if key != nil && slices.ContainsFunc(urls, func(url string) bool { return c.isSigned(key, url) }) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func (c claim) isSigned(key []byte, url string) bool {
	want := mac(c.hash, key, append([][]byte{[]byte(url)}, c.signed...))
	return slices.ContainsFunc(c.macs, func(got []byte) bool { return hmac.Equal(got, want) })
}

// Time returns the time in the signature of a request, if it has one. Only Check shows that the sender has written it.
func (s Sender) Time(r webhook.Request) (signed time.Time, ok bool) {
	c, err := s.read(r)
	if err != nil {
		return time.Time{}, false
	}
	return parseTime(c.time)
}

func parseTime(text string) (signed time.Time, ok bool) {
	seconds, err := strconv.ParseUint(text, 10, 37) // JSON cannot hold a year above 9999
	return time.Unix(int64(seconds), 0).UTC(), err == nil
}

func (s Sender) checkTime(text string, received time.Time) error {
	signed, ok := parseTime(text)
	if !ok {
		return errors.New("the time of its signature is malformed")
	}
	if age := received.Sub(signed); age > cmp.Or(s.maxAge, Tolerance) || -age > cmp.Or(s.maxLead, Tolerance) {
		return fmt.Errorf("the time of its signature is %v from that at which the relay received it: it is a replay, or a clock was wrong then", age.Abs().Round(time.Second))
	}
	return nil
}

// Sign returns the headers that replace the headers of the same names in a request that has passed Check, so that it is
// signed now with the first secret. url is where the request goes, or "" if it has none.
func (s Sender) Sign(r webhook.Request, secrets []string, url string, now time.Time) [][2]string {
	if s.sign == nil || len(secrets) == 0 || s.hasToken(r, secrets) { // a token says nothing about the body
		return nil
	}
	keys, err := s.keys(secrets[0])
	if err != nil {
		return nil
	}
	if len(keys) > 1 {
		keys = s.derivedAlike(keys, r, secrets)
	}
	return s.sign(r, keys, url, now)
}

// SignQuery returns the query of a request that has passed Check. If the signature is there, it is made now with the first
// secret.
func (s Sender) SignQuery(r webhook.Request, secrets []string, now time.Time) string {
	if s.signQuery == nil || len(secrets) == 0 {
		return r.Query()
	}
	return s.signQuery(r, secrets[0], now)
}

// derivedAlike returns the keys that are derived in the same way as a key that has signed a request. It returns
// all if there are none, as when the secret of the request has been replaced.
func (s Sender) derivedAlike(keys [][]byte, r webhook.Request, secrets []string) (alike [][]byte) {
	var used []int
	if c, err := s.read(r); err == nil {
		for _, secret := range secrets {
			used = append(used, s.matching(c, secret, []string{""})...)
		}
	}
	for i, key := range keys {
		if key != nil && slices.Contains(used, i) {
			alike = append(alike, key)
		}
	}
	if len(alike) == 0 {
		return slices.DeleteFunc(keys, func(key []byte) bool { return key == nil })
	}
	return alike
}

func mac(h func() hash.Hash, key []byte, parts [][]byte) []byte {
	m := hmac.New(h, key)
	for _, part := range parts {
		m.Write(part)
	}
	return m.Sum(nil)
}

// header returns the value of a header that a request must have once.
func header(r webhook.Request, name string) (value string, err error) {
	found := 0
	for _, h := range r.Headers {
		if strings.EqualFold(h[0], name) {
			value = h[1]
			found++
		}
	}
	switch {
	case found > 1:
		return "", fmt.Errorf("it has the header %s more than once", name)
	case value == "":
		return "", errors.New(missingHeader + name)
	}
	return value, nil
}

func unix(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) }

// plainKeys returns the key of senders that use their secret as it is.
func plainKeys(secret string) ([][]byte, error) {
	if secret == "" {
		return nil, errors.New("the secret is empty")
	}
	return [][]byte{[]byte(secret)}, nil
}

func hasAnyPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}
