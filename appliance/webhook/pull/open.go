package pull

import (
	"errors"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

var (
	errOtherHook = errors.New("it was sealed for another hook")
	errMethod    = errors.New("want the method GET, POST, PUT, PATCH or DELETE")
)

// Open decrypts a delivery of the journal. It returns what a handler gets, except for the hook, of which it
// knows only the name.
func Open(key seal.Key, e journal.Entry, sealed []byte) (d Delivery, err error) {
	d = Delivery{ID: e.ID, Hook: Hook{Name: e.Hook}, Received: receiptOf(e), Waited: time.Since(receiptOf(e)) > longAfter}
	path := ""
	if d.Request, path, err = open(key, e.ID, e.Received, e.HookHash, sealed); err != nil {
		return d, err
	}
	if d.Path, err = (Hook{Paths: []string{"/"}}).route(path); err != nil {
		d.Path = path // which no handler has got
	}
	return d, nil
}

// OpenFor is like Open, with the hook among hooks that the delivery was sent to.
func OpenFor(hooks []Hook, key seal.Key, e journal.Entry, sealed []byte) (Delivery, error) {
	d, err := Open(key, e, sealed)
	if i := slices.IndexFunc(hooks, func(h Hook) bool { return h.hash() == e.HookHash }); i >= 0 {
		d.Hook = hooks[i]
		d.Verified = e.Verified != "" && e.Verified == hooks[i].Verify
	}
	return d, err
}

// openKept is open for a job.
func (p *Pull) openKept(j *job) (r webhook.Request, path string, err error) {
	sealed := j.entry.Sealed
	if sealed == nil {
		if sealed, err = p.Journal.Sealed(j.entry.Number); err != nil {
			return r, "", err
		}
	}
	return open(p.Key, j.entry.ID, j.entry.Received, j.entry.HookHash, sealed)
}

// open decrypts a delivery. It also returns the part of the path below the hook, as the sender
// wrote it.
func open(key seal.Key, id string, received time.Time, hookHash string, sealed []byte) (r webhook.Request, path string, err error) {
	plaintext, err := key.Open(id, received, sealed)
	if err != nil {
		return r, "", err
	}
	if r, err = webhook.Parse(plaintext); err != nil {
		return r, "", err
	}
	if !slices.Contains(webhook.Methods(), r.Method) {
		return r, "", errMethod
	}
	// The relay's own claim about the hook is not encrypted, and so not protected.
	path, found := webhook.PathBelow(r.URL, func(id string) bool { return Hook{ID: id}.hash() == hookHash })
	if !found {
		return r, "", errOtherHook
	}
	return r, path, nil
}
