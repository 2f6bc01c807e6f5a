// Package subscription keeps the URLs that owners of mailboxes have set for notifications.
//
// A URL counts once its owner has confirmed it with a code that was sent there, so that nobody can
// make the relay call somebody else. The URLs are in a small document of their own, which holds no DID. Several
// relays can share it.
package subscription

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/storage"
)

const (
	maxURL     = 512                 // bytes
	lifetime   = 90 * 24 * time.Hour // of a URL that is not set again
	renewAfter = 24 * time.Hour      // so that setting a URL again and again does not wear out the disk
)

// The errors of Service.
var (
	// ErrURL means that a URL may not be called.
	ErrURL = errors.New("url must be a public https URL on port 443, without user or fragment, of at most 512 bytes")
	// ErrCode means that a code is wrong, was used or has expired.
	ErrCode = errors.New("the code is wrong or has expired; leave it out to get a new one")
	// ErrFull means that the relay keeps as many URLs as it may.
	ErrFull = errors.New("this relay keeps no more notification URLs")
	// ErrTooOften means that the client, or the host of the URL, has got too many codes.
	ErrTooOften = errors.New("too many codes were sent for this client or to this host")
	// ErrBusy means that the code could not be sent now.
	ErrBusy = errors.New("too many notifications are due")
)

// Options configure a Service.
type Options struct {
	URLs  Document // keeps the URLs
	Codes Document // keeps the codes, which are valid for ten minutes
	Max   int      // URLs
	Name  string   // of the relay, for the text with the code

	// Changed is called when this relay has changed URLs. It must not block.
	Changed func()

	// Now returns the time by which URLs expire. A board without a clock chip may start in 2060.
	Now func() time.Time
}

// Service keeps the URLs. It is safe for concurrent use.
type Service struct {
	// Send sends a text to a URL soon, and reports whether it will. It must be set before the
	// first call of Set.
	Send func(url, text string) bool

	options Options
	limits  *limits
	urls    *table[entry]
	codes   *table[pendingCode]
}

// entry is a confirmed URL.
type entry struct {
	URL     string    `json:"url"`
	Expires time.Time `json:"expires"`
}

func (e entry) end() time.Time { return e.Expires }

// Open reads the URLs. A server that cannot be reached is no error: Refresh reads them later.
func Open(o Options) (*Service, error) {
	s := &Service{options: o, limits: newLimits(), urls: newTable[entry](o.URLs, withoutJumps(o.Now)), codes: newTable[pendingCode](o.Codes, o.Now)}
	if err := s.Refresh(context.Background()); err != nil && !errors.Is(err, storage.ErrUnavailable) {
		return nil, err
	}
	return s, nil
}

// withoutJumps returns a clock that follows now, but not a jump ahead. By it, expired URLs are removed for good.
func withoutJumps(now func() time.Time) func() time.Time {
	first := now().Round(0)
	began := time.Now()
	return func() time.Time {
		return times.Earlier(now().Round(0), first.Add(time.Since(began)))
	}
}

// Refresh reads the URLs if another relay has changed them.
func (s *Service) Refresh(ctx context.Context) error {
	_, err := s.urls.read(ctx)
	return err
}

// URL returns the URL to call when mail for a mailbox arrives, or "". It does not read the document.
func (s *Service) URL(mailbox string) string {
	urls := s.urls.known()
	if len(urls) == 0 {
		return ""
	}
	if e := urls[keyOf(mailbox)]; s.options.Now().Before(e.Expires) {
		return e.URL
	}
	return ""
}

// Len returns how many URLs there are, perhaps with some that have just expired. It does not read the document.
func (s *Service) Len() int { return len(s.urls.known()) }

// Allow returns an error if the host of a URL, or all hosts, were called too often.
func (s *Service) Allow(url string) error { return s.limits.call(url) }

// Set sets the URL of a mailbox. The caller must have verified the owner. Without a code it sends one to
// the URL, unless the mailbox has this URL already, and returns the zero time. With the right code,
// it returns when the URL expires, once the URL is saved.
//
// Its errors are ErrURL, ErrCode, ErrFull, ErrTooOften, ErrBusy, and the errors of the documents.
func (s *Service) Set(ctx context.Context, owner did.ID, target, code string, client source.Source) (expires time.Time, err error) {
	if err := check(target); err != nil {
		return time.Time{}, err
	}
	if err := s.Refresh(ctx); err != nil {
		return time.Time{}, err
	}
	key := keyOf(string(owner))
	now := s.options.Now()
	urls := s.urls.known()
	known := urls[key].URL == target && now.Before(urls[key].Expires)
	switch {
	case known && urls[key].Expires.Sub(now) > lifetime-renewAfter:
		return urls[key].Expires, nil
	case !s.hasRoom(urls, key) && !(s.urls.hasExpired(now) && s.hasRoom(live(urls, now), key)):
		return time.Time{}, ErrFull
	case !known && code == "":
		return time.Time{}, s.sendCode(ctx, key, target, client, now)
	case !known:
		if err := s.redeem(ctx, key, target, code); err != nil {
			return time.Time{}, err
		}
	}
	expires = now.Add(lifetime).UTC().Truncate(time.Second)
	return expires, s.change(ctx, func(urls map[string]entry) error {
		if !s.hasRoom(urls, key) { // another relay may have added one
			return ErrFull
		}
		urls[key] = entry{target, expires}
		return nil
	})
}

// hasRoom reports whether a mailbox may have a URL.
func (s *Service) hasRoom(urls map[string]entry, key string) bool {
	_, exists := urls[key]
	return exists || len(urls) < s.options.Max
}

// Remove removes the URL of a mailbox, and its code.
func (s *Service) Remove(ctx context.Context, owner did.ID) error {
	key := keyOf(string(owner))
	if err := s.codes.remove(ctx, key); err != nil {
		return err
	}
	if err := s.urls.remove(ctx, key); err != nil {
		return err
	}
	s.options.Changed()
	return nil
}

// change changes the URLs, and tells the other relays.
func (s *Service) change(ctx context.Context, f func(map[string]entry) error) error {
	err := s.urls.change(ctx, f)
	if err == nil {
		s.options.Changed()
	}
	return err
}

// check returns ErrURL unless a relay may call the URL for an untrusted client. The address of the
// host is checked when it is called.
func check(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.Contains(text, "#") ||
		u.Port() != "" && u.Port() != "443" || len(text) > maxURL {
		return ErrURL
	}
	return nil
}

// keyOf returns the key of a mailbox. A hash is short and does not show the DID.
func keyOf(mailbox string) string {
	hash := sha256.Sum256([]byte(mailbox))
	return hex.EncodeToString(hash[:])
}
