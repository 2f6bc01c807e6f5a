package journal

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

// needed returns a function that reports whether a settled delivery should stay in the log. An accepted one should while another of
// its event has failed at one target and waits for another: pull has that one in memory, so settleFailures cannot change it yet.
func (j *Journal) needed(log boltfile.Tree) func(key []byte) bool {
	s := search{journal: j}
	events := sync.OnceValue(func() map[string]bool { return j.failedAndWaiting(log) })
	return func(key []byte) bool {
		return len(events()) > 0 && events()[string(s.event(key, log.Get(key)))] && s.hasState(Accepted)
	}
}

// failedAndWaiting returns the events of the deliveries that have failed at one target and wait for another.
func (j *Journal) failedAndWaiting(log boltfile.Tree) map[string]bool {
	s, events := search{journal: j}, map[string]bool{}
	c, left := log.Cursor(), j.log.waiting
	for key, record := c.Last(); key != nil && left > 0; key, record = c.Prev() {
		if !parseHead(record).waits {
			continue
		}
		left--
		if event := s.event(key, record); len(event) > 0 && (s.hasState(Refused) || s.hasState(SetAside)) {
			events[string(event)] = true
		}
	}
	return events
}

// settleFailures turns each failure that a leaving delivery has made up for into a repeat. The log would otherwise show it as
// owed, and a replay would run its event twice. It leaves deliveries that wait; see needed.
func (j *Journal) settleFailures(t trees, leaving [][]byte) error {
	if j.log.failed == 0 || len(leaving) == 0 {
		return nil
	}
	s, failures := search{journal: j}, map[string][][]byte{}
	c := t.log.Cursor()
	for key, record := c.Seek(leaving[0]); key != nil; key, record = c.Next() {
		if !parseHead(record).failed {
			continue
		}
		if event := string(s.event(key, record)); event != "" {
			failures[event] = append(failures[event], bytes.Clone(key))
		}
	}
	for _, key := range leaving {
		record := t.log.Get(key)
		others := failures[string(s.event(key, record))]
		if len(others) == 0 {
			continue
		}
		e, err := j.unpack(key, record)
		if err != nil || !e.has(Accepted) {
			continue
		}
		for _, other := range others {
			if err := j.yieldTo(t, other, &e); err != nil {
				return err
			}
		}
	}
	return nil
}

// makesUpFor reports whether t is a run that makes up for a failure of its event. A failed replay yields only to a later run.
func (t Target) makesUpFor(failure Target) bool {
	isLateEnough := !failure.Known || t.LastTry.After(failure.LastTry)
	return t.State == Accepted && isLateEnough
}

// yieldTo makes the delivery at key a repeat at each target where it has failed, and another of its event was accepted.
func (j *Journal) yieldTo(t trees, key []byte, accepted *Entry) error {
	old := t.log.Get(key)
	e, err := j.unpack(key, old)
	if err != nil {
		return nil // no list shows it either
	}
	for i, failure := range e.Targets {
		makesUp := func(other Target) bool { return other.To == failure.To && other.makesUpFor(failure) }
		if failure.Failed() && slices.ContainsFunc(accepted.Targets, makesUp) {
			e.Targets[i].State, e.Targets[i].Marked = Repeat, true
			e.Targets[i].Error = fmt.Sprintf("withheld: delivery %d is another try of the same event", accepted.Number)
		}
	}
	h := headOf(&e, e.LogBytes)
	record, err := j.pack(&e, key, h)
	if err != nil {
		return err
	}
	j.log.subtract(parseHead(old))
	j.log.add(h)
	return t.log.Put(key, record)
}
