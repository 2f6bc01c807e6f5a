package pull

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// hookList has the hooks that pull serves.
type hookList struct {
	all     []Hook
	served  map[string]Hook // the keys are the hex SHA-256 of each id
	changed time.Time
	problem string // the last error of Hooks, or "" after a success
}

// set replaces the hooks, and reports whether they have changed.
func (l *hookList) set(hooks []Hook, now time.Time) bool {
	if l.served != nil && reflect.DeepEqual(hooks, l.all) {
		return false
	}
	l.all, l.changed, l.served = hooks, now, make(map[string]Hook, len(hooks))
	for _, h := range hooks {
		l.served[h.hash()] = h
	}
	return true
}

// of returns the hook of a delivery. One that was removed has only its name.
func (l *hookList) of(e journal.Entry) Hook {
	if h, served := l.served[e.HookHash]; served {
		return h
	}
	return Hook{Name: e.Hook}
}

// digest returns the hex SHA-256 of the sorted hashes, from which a relay tells whether it has the hooks.
func (l *hookList) digest() string {
	d := sha256.New()
	for _, hash := range slices.Sorted(maps.Keys(l.served)) {
		raw, _ := hex.DecodeString(hash) // Hook.hash has encoded it
		d.Write(raw)
	}
	return hex.EncodeToString(d.Sum(nil))
}

// rules returns the hooks as the plan knows them.
func (l *hookList) rules() map[string]plan.Rules {
	all := make(map[string]plan.Rules, len(l.served))
	for hash, h := range l.served {
		r := plan.Rules{
			Line: h.Line(), Targets: h.To, Order: h.Order, Verify: h.Verify, Filters: !h.filter().IsEmpty(),
			WithholdsEqual: h.Repeats == withhold, MaxAge: h.MaxAge, MaxAgeText: durationText(h.MaxAge),
		}
		if len(h.To) == 0 {
			r.Targets = []string{""}
		}
		all[hash] = r
	}
	return all
}
