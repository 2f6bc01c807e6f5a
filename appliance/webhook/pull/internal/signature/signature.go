// Package signature checks the signatures of well-known senders of webhooks, and makes new ones in the same form.
//
// It does not know where secrets are kept, nor whether a request came before. It does no I/O.
package signature

import (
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

// Sender is one way to sign requests.
type Sender struct {
	Name string
	// key returns the key that a secret stands for.
	key func(secret string) ([]byte, error)
	// read returns what a request claims.
	read func(r webhook.Request) (claim, error)
	// sign returns the headers with a new signature for a request that has passed Check. It returns nil if the old one stays.
	sign func(r webhook.Request, key []byte, url string, now time.Time) [][2]string
}

// claim is a signature as a request has it.
type claim struct {
	hash    func() hash.Hash
	signed  [][]byte // the parts of the text that is signed, behind the URL of the hook if withURL is set
	withURL bool
	time    string   // in Unix seconds, which is a part of signed; "" if the sender signs no time
	macs    [][]byte // of which one must be right
}

func senders() []Sender {
	return []Sender{
		{"stripe", stripeKey, readStripe, signStripe},
		{"slack", slackKey, readSlack, signSlack},
		{"standard", standardKey, readStandard, signStandard},
		{"svix", standardKey, readStandard, signStandard},
		{"twilio", plainKey, readTwilio, signTwilio},
		{"github", plainKey, readGitHub, func(webhook.Request, []byte, string, time.Time) [][2]string { return nil }},
	}
}

// Of returns the sender with a name, in any case.
func Of(name string) (Sender, error) {
	name = strings.ToLower(name)
	if name == "standard-webhooks" || name == "standardwebhooks" {
		name = "standard"
	}
	all := senders()
	if i := slices.IndexFunc(all, func(s Sender) bool { return s.Name == name }); i >= 0 {
		return all[i], nil
	}
	return Sender{}, errors.New("want stripe, slack, standard, svix, twilio or github")
}

// CheckSecret returns an error if the sender never has such a secret. The error does not contain it.
func (s Sender) CheckSecret(secret string) error {
	_, err := s.key(secret)
	return err
}

// Proof is what a valid signature covers.
type Proof struct {
	Signed [][]byte // the parts of the signed text. Where one ends and the next begins is not signed.
	Timed  bool     // the text has the time at which it was sent, so that each attempt of a sender has another
}

// Arrival is a request as it came to a relay.
type Arrival struct {
	Request  webhook.Request
	Received time.Time
	URLs     []string // those of its hook, without a path below it and without a query
	Below    string   // what followed the URL of the hook
}

// Check returns an error unless one of the secrets has signed a request when it arrived.
func (s Sender) Check(a Arrival, secrets []string) (Proof, error) {
	c, err := s.read(a.Request)
	if err != nil {
		return Proof{}, err
	}
	urls, wrong := []string{""}, ErrWrong
	if c.withURL {
		c.signed = append([][]byte{[]byte(a.Below)}, c.signed...)
		urls, wrong = withPorts(a.URLs), fmt.Errorf("%w, or the sender has called another URL than that of the hook", ErrWrong)
	}
	if !slices.ContainsFunc(secrets, func(secret string) bool { return s.matches(c, secret, urls) }) {
		return Proof{}, wrong
	}
	if c.time == "" {
		return Proof{Signed: c.signed}, nil
	}
	return Proof{c.signed, true}, checkTime(c.time, a.Received)
}

func (s Sender) matches(c claim, secret string, urls []string) bool {
	key, err := s.key(secret)
	return err == nil && slices.ContainsFunc(urls, func(url string) bool {
		want := mac(c.hash, key, append([][]byte{[]byte(url)}, c.signed...))
		return slices.ContainsFunc(c.macs, func(got []byte) bool { return hmac.Equal(got, want) })
	})
}

func checkTime(text string, received time.Time) error {
	seconds, err := strconv.ParseUint(text, 10, 40)
	if err != nil {
		return errors.New("the time of its signature is malformed")
	}
	if off := received.Sub(time.Unix(int64(seconds), 0)).Abs(); off > Tolerance {
		return fmt.Errorf("the time of its signature is %v from that at which the relay received it: it is a replay, or the clock of the relay is wrong", off.Round(time.Second))
	}
	return nil
}

// Sign returns the headers that replace those of the same names in a request that has passed Check, so that it is signed
// now. url is where the request goes, or "" if it has none.
func (s Sender) Sign(r webhook.Request, secret, url string, now time.Time) [][2]string {
	key, err := s.key(secret)
	if err != nil {
		return nil
	}
	return s.sign(r, key, url, now)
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
			value, found = h[1], found+1
		}
	}
	switch {
	case found > 1:
		return "", fmt.Errorf("it has the header %s more than once", name)
	case value == "":
		return "", fmt.Errorf("it lacks the header %s", name)
	}
	return value, nil
}

func unix(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) }

// plainKey is the key of senders that use their secret as it is.
func plainKey(secret string) ([]byte, error) {
	if secret == "" {
		return nil, errors.New("the secret is empty")
	}
	return []byte(secret), nil
}

func hasAnyPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}
