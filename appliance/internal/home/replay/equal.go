package replay

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/home/hookfile"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// SearchTimeout is how long a replay should wait for FindEqual, which may have to decrypt most of the log.
const SearchTimeout = 10 * time.Second

// HookOf returns the hook of a delivery. One that was removed has only its name.
func HookOf(hooks []pull.Hook, e journal.Entry) pull.Hook {
	if i := slices.IndexFunc(hooks, func(h pull.Hook) bool { return deliverylog.IsOf(e, h) }); i >= 0 {
		return hooks[i]
	}
	return pull.Hook{Name: e.Hook}
}

// FindEqual applies journal.Entry.FindEqual to a log, and decrypts the requests for it.
func FindEqual(ctx context.Context, log deliverylog.Log, key seal.Key, hook pull.Hook, stored history.Request) (*journal.Equal, error) {
	selection := history.Selection{Newest: math.MaxInt32}
	if hook.Name == stored.Entry.Hook { // otherwise the log has the hook under several names
		selection.Hook = hook.Name
	}
	deliveries := func(yield func(journal.Entry, error) bool) {
		for e, err := range log.List(ctx, selection) {
			if !yield(e, cmp.Or(err, ctx.Err())) {
				return
			}
		}
	}
	openOwn := sync.OnceValues(func() (pull.Delivery, error) { return pull.Open(key, stored.Entry, stored.Sealed) })
	return stored.Entry.FindEqual(hook.To, deliveries, func(number uint64) (bool, error) {
		own, err := openOwn()
		if err != nil {
			return false, err
		}
		found, err := log.Request(ctx, strconv.FormatUint(number, 10))
		if err != nil {
			return false, err
		}
		other, err := pull.Open(key, found.Entry, found.Sealed)
		return other.Request.Query() == own.Request.Query() && bytes.Equal(other.Request.Body, own.Request.Body), err
	})
}

// Doubt returns the sentences that tell the owner of a result of FindEqual, or "" if nothing speaks against the replay.
func Doubt(equal *journal.Equal, err error) string {
	const twice = " If that was the same event, a replay does the work twice."
	switch {
	case err != nil:
		return "The log could not be searched for an equal request. If the program has accepted one, a replay may do the work twice."
	case equal == nil:
		return ""
	case equal.Number == 0:
		return "The program has had an equal request, which is no longer in the log." + twice
	case equal.Accepted:
		return fmt.Sprintf("The program has accepted an equal request, with the id %d.", equal.Number) + twice
	}
	return fmt.Sprintf("The program may once have accepted an equal request, with the id %d.", equal.Number) + twice
}

// WarnOfEqual prints the Doubt about each of the deliveries with these ids. The searches share one SearchTimeout.
func WarnOfEqual(ctx context.Context, f deliverylog.Flags, ids []string) error {
	key, err := f.OpenKey()
	if err != nil {
		return nil // a running pull can replay without it, and otherwise Run reports the error
	}
	path, _ := f.HooksFile(f.Setting("HOLDMAIL_PULL_HOOKS"))
	hooks, _ := hookfile.Read(path) // the log may be enough
	return f.Use(ctx, func(log deliverylog.Log) error {
		limited, cancel := context.WithTimeout(ctx, SearchTimeout)
		defer cancel()
		for _, id := range ids {
			stored, err := log.Request(ctx, id)
			if err != nil {
				return err
			}
			doubt := Doubt(FindEqual(limited, log, key, HookOf(hooks, stored.Entry), stored))
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if doubt != "" {
				cli.Warn("delivery %d: %s", stored.Entry.Number, doubt)
			}
			if limited.Err() != nil {
				break
			}
		}
		return nil
	})
}
