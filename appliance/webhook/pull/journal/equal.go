package journal

import (
	"cmp"
	"iter"
	"slices"
)

// maxBodies is how many bodies FindEqual compares. A sensor may have sent thousands of one size.
const maxBodies = 500

// Missed reports whether a delivery has failed at the target, or was dropped there.
func (t Target) Missed() bool { return t.Failed() || t.State == Dropped }

// MissedTargets returns the targets that have missed a delivery, except those that only a replay has named. hookTargets are
// the targets that its hook has now.
func (e *Entry) MissedTargets(hookTargets []string) (missed []string) {
	for _, t := range e.Targets {
		isOwn := !t.Extra || slices.Contains(hookTargets, t.To)
		if isOwn && t.Missed() {
			missed = append(missed, t.To)
		}
	}
	return missed
}

// Equal is a request that a target has had, and that equals one which it has missed. A replay may then do the work twice.
type Equal struct {
	Number   uint64 // is 0 if the delivery has left the log
	Accepted bool   // is false if it has left the log, or if a replay has overwritten its first result
}

// FindEqual returns an equal request that a target has had although it has missed e, or nil. Equal requests have the same
// hook, method, path, query and body. Headers do not count, since a resend may have a new time, id and signature. FindEqual
// prefers an accepted request, and then the nearest.
//
// hookTargets are the targets that the hook of e has now, and log yields at least the deliveries of that hook. sameContent
// reports whether a delivery has the query and the body of e, which the journal cannot decrypt.
func (e *Entry) FindEqual(hookTargets []string, log iter.Seq2[Entry, error], sameContent func(number uint64) (bool, error)) (*Equal, error) {
	targets := e.withReplacements(e.MissedTargets(hookTargets), hookTargets)
	if len(targets) == 0 {
		return nil, nil
	}
	alike, isUnexplained, err := e.findAlike(targets, log)
	if err != nil {
		return nil, err
	}
	distance := func(l lookalike) uint64 { return max(l.Number, e.Number) - min(l.Number, e.Number) }
	slices.SortFunc(alike, func(a, b lookalike) int { return cmp.Compare(distance(a), distance(b)) })
	var found *Equal
	for i, l := range alike {
		isEqual := l.sharesDigest
		if !isEqual && i < maxBodies {
			if isEqual, err = sameContent(l.Number); err != nil {
				return nil, err
			}
		}
		if isEqual && l.Accepted {
			return &l.Equal, nil
		}
		if isEqual && found == nil {
			found = &l.Equal
		}
	}
	if found == nil && isUnexplained {
		return &Equal{}, nil
	}
	return found, nil
}

// lookalike is a delivery that a target has had, and whose request may be equal.
type lookalike struct {
	Equal
	sharesDigest bool // its request is equal
}

// findAlike leaves out the deliveries that pull compares with e itself, because both have an Event. isUnexplained means
// that e is marked for an earlier equal request that has left the log.
func (e *Entry) findAlike(targets []string, log iter.Seq2[Entry, error]) (all []lookalike, isUnexplained bool, err error) {
	hasEvent := e.Event != [32]byte{}
	isUnexplained = !hasEvent && slices.ContainsFunc(e.Targets, func(t Target) bool { return t.Failed() && t.Known && !t.Chosen })
	for other, err := range log {
		if err != nil {
			return nil, false, err
		}
		isAlike := other.HookHash == e.HookHash && other.Method == e.Method && other.Path == e.Path && other.Size == e.Size
		isCompared := hasEvent && other.Event != [32]byte{}
		if !isAlike || isCompared || other.Number == e.Number {
			continue
		}
		sharesDigest := slices.ContainsFunc(other.Digests, func(d [32]byte) bool { return slices.Contains(e.Digests, d) })
		if sharesDigest && other.Number < e.Number {
			isUnexplained = false
		}
		results := slices.DeleteFunc(slices.Clone(other.Targets), func(t Target) bool { return !slices.Contains(targets, t.To) })
		isAccepted := slices.ContainsFunc(results, func(t Target) bool { return t.State == Accepted })
		isRerun := slices.ContainsFunc(results, func(t Target) bool { return t.Known && t.Chosen })
		if isAccepted || isRerun {
			all = append(all, lookalike{Equal{other.Number, isAccepted}, sharesDigest})
		}
	}
	return all, isUnexplained, nil
}

// withReplacements adds the targets that a replay reaches in the place of missed ones that the hook no longer has.
func (e *Entry) withReplacements(missed, hookTargets []string) []string {
	if len(hookTargets) == 0 {
		hookTargets = []string{""}
	}
	if !slices.ContainsFunc(missed, func(to string) bool { return !slices.Contains(hookTargets, to) }) {
		return missed
	}
	for _, to := range hookTargets {
		if !slices.ContainsFunc(e.Targets, func(t Target) bool { return t.To == to }) {
			missed = append(missed, to)
		}
	}
	return missed
}
