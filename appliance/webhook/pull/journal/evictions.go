package journal

import (
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/evicted"
)

// failure is a delivery at a target that has failed for it.
type failure struct {
	entry  *Entry
	target Target
}

// noteEvictions records the owed failures among the deliveries that are about to leave a full log. The record comes before
// the commit, so that a crash cannot lose it.
func (j *Journal) noteEvictions(log tree, leaving [][]byte, now time.Time) {
	lost, isLeaving := map[[32]byte][]failure{}, map[uint64]bool{}
	for _, key := range leaving {
		record := log.get(key)
		if !parseHead(record).failed {
			continue
		}
		e, _ := j.unpack(key, record) // an unreadable one has no targets
		isLeaving[e.Number] = true
		for _, t := range e.Targets {
			if t.Failed() && !t.Extra && !e.isHarmless(t) {
				lost[e.Event] = append(lost[e.Event], failure{&e, t})
			}
		}
	}
	alone := lost[[32]byte{}] // each is an event by itself
	delete(lost, [32]byte{})
	j.deleteCovered(log, lost, isLeaving)
	if len(alone)+len(lost) == 0 {
		return
	}
	folder := filepath.Dir(j.path)
	losses := evicted.Read(folder, now)
	for _, f := range append(alone, slices.Concat(slices.Collect(maps.Values(lost))...)...) {
		losses.Add(f.entry.HookHash, f.entry.Received, now)
	}
	_ = losses.Write(folder) // a missing hint must not stop the deliveries
}

// recordLostRedo lets doctor report a damaged redo log. Open reports it only once, and a service then starts again.
func (j *Journal) recordLostRedo(now time.Time) {
	losses := evicted.Read(filepath.Dir(j.path), now)
	losses.Add(evicted.RedoLog, now, now)
	_ = losses.Write(filepath.Dir(j.path))
}

// deleteCovered deletes the failures that another delivery of their event covers, and each event that loses its last failure.
func (j *Journal) deleteCovered(log tree, lost map[[32]byte][]failure, isLeaving map[uint64]bool) {
	isWanted := j.hasEvent(maps.Keys(lost))
	for key, record := range log.walk(forwards, nil) {
		if len(lost) == 0 {
			return
		}
		if !isWanted(key, record) {
			continue
		}
		e, _ := j.unpack(key, record) // an unreadable one covers nothing
		lost[e.Event] = slices.DeleteFunc(lost[e.Event], func(f failure) bool { return e.covers(f, isLeaving[e.Number]) })
		if len(lost[e.Event]) == 0 {
			delete(lost, e.Event)
		}
	}
}

// covers reports whether e makes up for a failure of its event, or stays to be replayed in its place.
func (e *Entry) covers(f failure, isLeaving bool) bool {
	return slices.ContainsFunc(e.Targets, func(t Target) bool {
		staysFailed := t.Failed() && !isLeaving
		keepsEvent := t.makesUpFor(f.target) || t.State == Waiting || staysFailed
		return e.isAt(t, f) && keepsEvent
	})
}

// isAt reports whether t, a target of e, is the target of a failure. A target that only e has counts as the replacement of
// one that only the failed delivery has.
func (e *Entry) isAt(t Target, f failure) bool {
	replaces := !t.Extra && !f.entry.hasTarget(t.To) && !e.hasTarget(f.target.To)
	return t.To == f.target.To || replaces
}

func (e *Entry) hasTarget(to string) bool {
	return slices.ContainsFunc(e.Targets, func(t Target) bool { return t.To == to })
}

// isHarmless reports whether a failure is that of a test or of a stray request.
func (e *Entry) isHarmless(t Target) bool { return e.Trial != "" || e.IsStray(t) }
