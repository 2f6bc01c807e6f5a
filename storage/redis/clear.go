package redis

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/storage"
)

// indexAll makes the index of all mail exact. The reference service may have added mailboxes, and emptied others.
func (t *Transfer) indexAll(ctx context.Context) error {
	done := map[string]bool{}
	for prefix, kind := range map[string]string{inboxPrefix: "set", "holdmail:copies:": "hash"} {
		err := t.store.eachKey(ctx, prefix+"*", kind, func(key string) (err error) {
			if recipient := strings.TrimPrefix(key, prefix); !done[recipient] {
				done[recipient] = true
				_, err = t.store.call(ctx, "index_mailbox", recipient)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Clear removes everything but mail and deliveries, if there are none. It leaves the keys of other programs.
func (t *Transfer) Clear(ctx context.Context) error {
	_, err := t.ClearAfter(ctx, nil, func() error { return nil })
	return err
}

// ClearAfter calls save, and then does what Clear does, all at one moment. If messages or deliveries are left, it
// removes nothing and returns their number. It returns storage.ErrChanged, and removes nothing, if there are rows, or
// if a policy has changed since before save. The damaged envelopes do not count, and their own keys stay until they expire.
func (t *Transfer) ClearAfter(ctx context.Context, damaged []storage.KeptEnvelope, save func() error) (left int64, err error) {
	changes, err := t.store.call(ctx, "policy_changes")
	if err != nil {
		return 0, err
	}
	if err := save(); err != nil {
		return 0, err
	}
	if err := t.indexAll(ctx); err != nil {
		return 0, err
	}
	_, err = t.store.Totals(ctx) // removes expired mail
	if err := errors.Join(err, t.store.Hooks().RemoveExpired(ctx)); err != nil {
		return 0, err
	}
	var copies []any
	for _, e := range damaged {
		for _, c := range e.Copies {
			copies = append(copies, c.Recipient, c.ID)
		}
	}
	args, isOurs := append([]any{len(copies) / 2}, append(copies, changes.text(0))...), ownKeys()
	err = t.store.eachKey(ctx, "holdmail:*", "", func(key string) error {
		if isOurs(key) {
			args = append(args, key)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	r, err := t.store.call(ctx, "clear", args...)
	if errors.Is(err, errChanged) {
		err = storage.ErrChanged
	}
	if err != nil {
		return 0, fmt.Errorf("removing the index: %w", err)
	}
	return r.number(0), nil
}

var keyInScript = pattern(`'(holdmail:[^']+)'`)

// ownKeys returns a function that reports whether the scripts use a key. They name each key, or its beginning up to a colon.
func ownKeys() func(key string) bool {
	var names []string
	files, _ := fs.Glob(scriptFiles, "script/*.lua") // the pattern is valid
	for _, file := range files {
		text := fileText(strings.TrimSuffix(strings.TrimPrefix(file, "script/"), ".lua"))
		for _, found := range keyInScript().FindAllStringSubmatch(text, -1) {
			names = append(names, found[1])
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return func(key string) bool {
		return slices.ContainsFunc(names, func(name string) bool {
			return key == name || strings.HasSuffix(name, ":") && strings.HasPrefix(key, name)
		})
	}
}
