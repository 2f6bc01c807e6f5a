package journal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
)

// needed returns a function that reports whether a settled delivery should stay in the log. An accepted one should while another of
// its event has failed at one target and waits for another: pull has that one in memory, so settleFailures cannot change it yet.
func (j *Journal) needed(log tree) func(key []byte) bool {
	s := search{journal: j}
	events := sync.OnceValue(func() map[string]bool { return j.failedAndWaiting(log) })
	return func(key []byte) bool {
		return len(events()) > 0 && events()[string(s.event(key, log.get(key)))] && s.hasState(Accepted)
	}
}

// failedAndWaiting returns the events of the deliveries that have failed at one target and wait for another.
func (j *Journal) failedAndWaiting(log tree) map[string]bool {
	s, events, left := search{journal: j}, map[string]bool{}, j.log.waiting
	for key, record := range log.walk(backwards, nil) {
		if left <= 0 {
			break
		}
		if !j.head(key, record).waits {
			continue
		}
		left--
		if event := s.event(key, record); len(event) > 0 && (s.hasState(Refused) || s.hasState(SetAside)) {
			events[string(event)] = true
		}
	}
	return events
}

// isOwed reports whether a delivery has a failure that the owner may want to replay. It does not know whether another
// delivery has made up for that.
func (e *Entry) isOwed() bool {
	return !e.Unverified && slices.ContainsFunc(e.Targets, func(t Target) bool {
		isSpareCopy := t.Extra && e.has(Accepted)
		return t.Failed() && !isSpareCopy && !e.isHarmless(t)
	})
}

// noteOwed updates j.owed for a delivery that has been saved or read.
func (j *Journal) noteOwed(number uint64, e *Entry) {
	if !e.Failed() || e.Waits() {
		delete(j.owed, number)
		return
	}
	if j.owed == nil {
		j.owed = map[uint64]bool{}
	}
	j.owed[number] = e.isOwed()
}

// isOwed is Entry.isOwed for a failure in the log. It decodes each record at most once. One that cannot be read is owed,
// because its key may return.
func (j *Journal) isOwed(log tree, key []byte) bool {
	number := binary.BigEndian.Uint64(key)
	if _, isKnown := j.owed[number]; !isKnown {
		e, err := j.unpack(key, log.get(key))
		if err != nil {
			return true
		}
		j.noteOwed(number, &e)
	}
	return j.owed[number]
}

// settleFailures turns each failure that a leaving delivery has made up for into a repeat. The log would otherwise show it as
// owed, and a replay would run its event twice. It leaves deliveries that wait; see needed. It returns the keys of the other
// deliveries that have no failure left.
func (j *Journal) settleFailures(t trees, leaving [][]byte) (madeUp [][]byte, err error) {
	if j.log.failed == 0 {
		return nil, nil
	}
	s, accepted, sums := search{journal: j}, map[string][][]byte{}, map[uint32]bool{}
	for _, key := range leaving {
		if event := s.event(key, t.log.get(key)); len(event) > 0 && s.hasState(Accepted) {
			accepted[string(event)], sums[crc32.ChecksumIEEE(event)] = append(accepted[string(event)], key), true
		}
	}
	if len(accepted) == 0 {
		return nil, nil
	}
	var failures [][]byte
	for key, record := range t.log.walk(forwards, nil) {
		if parseHead(record).failed && sums[s.eventSum(key, record)] {
			failures = append(failures, bytes.Clone(key))
		}
	}
	for _, key := range failures {
		for _, other := range accepted[string(s.event(key, t.log.get(key)))] {
			if err := j.yieldTo(t, key, other); err != nil {
				return nil, err
			}
		}
		_, isLeaving := slices.BinarySearchFunc(leaving, key, bytes.Compare)
		if !isLeaving && !parseHead(t.log.get(key)).failed {
			madeUp = append(madeUp, key)
		}
	}
	return madeUp, nil
}

// makesUpFor reports whether t is a run that makes up for a failure of its event. A failed replay yields only to a later run.
func (t Target) makesUpFor(failure Target) bool {
	isLateEnough := !failure.Known || t.LastTry.After(failure.LastTry)
	return t.State == Accepted && isLateEnough
}

// yieldTo makes the delivery at key a repeat at each target where it has failed, and the one at acceptedKey was accepted.
func (j *Journal) yieldTo(t trees, key, acceptedKey []byte) error {
	old := t.log.get(key)
	e, err := j.unpack(key, old)
	if err != nil {
		return nil // no list shows it either
	}
	accepted, _ := j.unpack(acceptedKey, t.log.get(acceptedKey)) // an unreadable one has no targets
	for i, failed := range e.Targets {
		makesUp := func(other Target) bool { return accepted.isAt(other, failure{&e, failed}) && other.makesUpFor(failed) }
		if failed.Failed() && slices.ContainsFunc(accepted.Targets, makesUp) {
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
	j.noteOwed(e.Number, &e)
	t.log.set(key, record)
	return nil
}
