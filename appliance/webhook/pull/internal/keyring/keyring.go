// Package keyring keeps the public keys that senders publish, also after they have withdrawn one, and fetches them anew.
//
// It checks the signature of a token, and not its claims. It never asks a relay, which could then forge events.
package keyring

import (
	"context"
	"crypto/x509"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/loop"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	refreshEvery = 6 * time.Hour
	maxListAge   = 24 * time.Hour      // an older list says nothing about a later event
	keepRetired  = 90 * 24 * time.Hour // for events that wait, and for replays
	// The pause between two calls for one set doubles up to maxPause. It begins anew after quietTime without a call.
	minPause  = time.Second
	maxPause  = time.Minute
	quietTime = 10 * time.Minute
)

// Ring has sets of keys, each named by its URL. Its methods must be called on the loop, after Load.
type Ring struct {
	Path   string       // of the file that keeps the keys; with "" they are only in memory
	Client *http.Client // it must have a timeout
	Loop   *loop.Loop
	Now    func() time.Time
	Log    *slog.Logger
	// Arrived is called when a list has come for which Verify has returned signature.ErrNoKeys.
	Arrived func()

	sets map[string]*set
	used []string
}

// set has the keys that were ever found at a URL. The file has its exported fields.
type set struct {
	Fetched time.Time `json:"fetched"` // when the last successful call began
	Keys    []key     `json:"keys"`

	isWanted bool // Verify has returned signature.ErrNoKeys since the last successful call
	isBusy   bool
	called   time.Time // when the last call ended; zero before that
	pause    time.Duration
	err      error // of the last call
}

type key struct {
	ID           string    `json:"kid"`
	Public       []byte    `json:"pkcs1"`
	Endorsements []string  `json:"endorsements,omitempty"`
	Retired      time.Time `json:"retired,omitzero"` // when a list first lacked it
}

// Load reads the file. Without it, only the retired keys are missing.
func (r *Ring) Load() {
	r.sets = map[string]*set{}
	content, err := os.ReadFile(r.Path)
	if err == nil {
		err = json.Unmarshal(content, &r.sets)
	}
	isUnreadable := err != nil && !errors.Is(err, fs.ErrNotExist)
	if isUnreadable || r.sets == nil {
		r.Log.Warn("the kept public keys of senders cannot be read, and are fetched again", "file", r.Path, "cause", err)
		r.sets = map[string]*set{}
	}
}

// Use names the sets that Refresh keeps up to date.
func (r *Ring) Use(urls []string) { r.used = slices.Compact(slices.Sorted(slices.Values(urls))) }

func (r *Ring) set(url string) *set {
	if r.sets[url] == nil {
		r.sets[url] = &set{}
	}
	return r.sets[url]
}

// Verify checks the signature of a token that has arrived at the relay at a time, and returns the endorsements of its key.
func (r *Ring) Verify(url, token string, arrived time.Time) (endorsements []string, err error) {
	signed, err := jose.ParseSignedCompact(token, []jose.SignatureAlgorithm{jose.RS256})
	if err != nil {
		return nil, errors.New("its token is not signed with RS256")
	}
	k, err := r.key(url, signed.Signatures[0].Protected.KeyID, arrived)
	if err != nil {
		return nil, err
	}
	public, err := x509.ParsePKCS1PublicKey(k.Public)
	if err == nil {
		_, err = signed.Verify(public)
	}
	if err != nil {
		return nil, errors.New("the signature of its token does not match the sender's key")
	}
	return k.Endorsements, nil
}

// key calls a key unknown only if a list from after the arrival lacks it.
func (r *Ring) key(url, id string, arrived time.Time) (key, error) {
	s := r.set(url)
	i := slices.IndexFunc(s.Keys, func(k key) bool { return k.ID == id })
	switch {
	case i < 0 && s.Fetched.After(arrived):
		return key{}, fmt.Errorf("its token names an unknown key, %.60q: it is forged, or the sender has published that key only while pull did not run", id)
	case i < 0, arrived.Sub(s.Fetched) > maxListAge:
		s.isWanted = true
		return key{}, s.waitError()
	case !s.Keys[i].Retired.IsZero() && arrived.After(s.Keys[i].Retired):
		return key{}, fmt.Errorf("its token names the key %.60q, which the sender had withdrawn before", id)
	}
	return s.Keys[i], nil
}

func (s *set) waitError() error {
	if s.err == nil {
		return signature.ErrNoKeys
	}
	return fmt.Errorf("%w: %w", signature.ErrNoKeys, s.err)
}

// IsWanted reports whether an event waits for one of some sets.
func (r *Ring) IsWanted(urls []string) bool {
	return slices.ContainsFunc(urls, func(url string) bool { return r.set(url).isWanted })
}

// Problem returns why a set cannot be had that an event waits for, or nil.
func (r *Ring) Problem() error {
	for _, url := range r.used {
		if s := r.set(url); s.isWanted && s.err != nil {
			return s.waitError()
		}
	}
	return nil
}

// Refresh starts the calls that are due, and returns when to call it again at the latest.
func (r *Ring) Refresh(ctx context.Context) (after time.Duration) {
	after = refreshEvery
	for _, url := range r.used {
		s := r.set(url)
		isDue := s.isWanted || s.called.IsZero() || r.Now().Round(0).Sub(s.Fetched).Abs() >= refreshEvery
		switch left := s.pause - time.Since(s.called); {
		case !isDue || s.isBusy:
		case left > 0:
			after = min(after, left)
		default:
			r.Loop.Work(r.call(ctx, url))
		}
	}
	return after
}

// Await fetches those of some sets that an event waits for, and blocks the loop meanwhile. It keeps the pauses.
func (r *Ring) Await(urls []string) {
	for _, url := range urls {
		if s := r.set(url); s.isWanted && time.Since(s.called) >= s.pause {
			r.call(context.Background(), url)()()
		}
	}
}

// call returns the work of one call for a set, as loop.Loop.Work takes it.
func (r *Ring) call(ctx context.Context, url string) (work func() (then func())) {
	s, began := r.set(url), r.Now().Round(0)
	if time.Since(s.called) > quietTime {
		s.pause = 0
	}
	s.isBusy, s.pause = true, min(max(2*s.pause, minPause), maxPause)
	return func() func() {
		published, err := download(ctx, r.Client, url)
		return func() {
			if err != nil && s.err == nil && ctx.Err() == nil {
				r.Log.Warn("the public keys of a sender cannot be fetched", "cause", err)
			}
			if s.isBusy, s.called, s.err = false, time.Now(), err; err != nil {
				return
			}
			s.update(published, began)
			r.save()
			if s.isWanted {
				s.isWanted = false
				r.Arrived()
			}
		}
	}
}

// update takes the keys that are published now, and retires the others.
func (s *set) update(published []key, now time.Time) {
	for _, k := range s.Keys {
		if k.Retired.IsZero() {
			k.Retired = now
		}
		if now.Sub(k.Retired) < keepRetired && !slices.ContainsFunc(published, func(other key) bool { return other.ID == k.ID }) {
			published = append(published, k)
		}
	}
	s.Keys, s.Fetched = published, now
}

func (r *Ring) save() {
	content, err := json.Marshal(r.sets, json.Deterministic(true))
	if err == nil && r.Path != "" {
		err = durable.ReplaceFile(r.Path, content, 0o600)
	}
	if err != nil {
		r.Log.Warn("the public keys of senders cannot be saved", "cause", err)
	}
}
