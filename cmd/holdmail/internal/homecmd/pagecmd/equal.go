package pagecmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/deliverylog"
)

const (
	// searchTimeout limits the search for an equal request, which may have to decrypt most of the log.
	searchTimeout = 10 * time.Second
	// maxBodies is how many requests the search opens. A sensor may have sent thousands of one size.
	maxBodies = 500
)

// checkEqual returns a question if a target that has missed a delivery has accepted an equal request: one with the same hook,
// method, path, query and body. Headers do not count, since a resend may have a new time, id and signature.
func (s *server) checkEqual(stored history.Request) error {
	e, hook := stored.Entry, s.hookOf(stored.Entry)
	targets := withReplacements(missedTargets(e, hook), e, hook)
	if len(targets) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, searchTimeout)
	defer cancel()
	q, err := askLog(s.log, func(log deliverylog.Log) (question, error) { return s.searchEqual(ctx, log, stored, targets) })
	switch {
	case err != nil:
		return question("The log could not be searched for an equal request. If the program has accepted one, a replay may do the work twice.")
	case q != "":
		return q + " If that was the same event, a replay does the work twice."
	}
	return nil
}

// candidate is a delivery that looks like the one to replay, and that a target has had.
type candidate struct {
	number       uint64
	sharesDigest bool // its request is equal
	isAccepted   bool // otherwise a replay has overwritten its first result
}

// searchEqual returns the start of that question, or "".
func (s *server) searchEqual(ctx context.Context, log deliverylog.Log, stored history.Request, targets []string) (question, error) {
	e := stored.Entry
	own, err := pull.Open(s.log.key, e, stored.Sealed)
	if err != nil {
		return "", err
	}
	candidates, isUnexplained, err := s.findCandidates(ctx, log, e, targets)
	if err != nil {
		return "", err
	}
	distance := func(c candidate) uint64 { return max(c.number, e.Number) - min(c.number, e.Number) }
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(distance(a), distance(b)) })
	var q question
	if isUnexplained {
		q = "The program has had an equal request, which is no longer in the log."
	}
	for i, c := range candidates {
		isEqual := c.sharesDigest
		if !isEqual && i < maxBodies {
			if isEqual, err = s.hasSameContent(ctx, log, c.number, own.Request); err != nil {
				return "", err
			}
		}
		if isEqual && c.isAccepted {
			return question(fmt.Sprintf("The program has accepted an equal request, with the id %d.", c.number)), nil
		}
		if isEqual {
			q = question(fmt.Sprintf("The program may once have accepted an equal request, with the id %d.", c.number))
		}
	}
	return q, nil
}

// findCandidates leaves out the deliveries that pull compares with e itself, because both have an Event. isUnexplained means
// that e is marked for an earlier equal request that has left the log.
func (s *server) findCandidates(ctx context.Context, log deliverylog.Log, e journal.Entry, targets []string) (all []candidate, isUnexplained bool, err error) {
	selection := history.Selection{Newest: math.MaxInt32}
	if s.hookOf(e).Name == e.Hook { // otherwise the log has the hook under several names
		selection.Hook = e.Hook
	}
	hasEvent := func(e journal.Entry) bool { return e.Event != [32]byte{} }
	isUnexplained = !hasEvent(e) && slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.Failed() && t.Known && !t.Chosen })
	for other, err := range log.List(ctx, selection) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, false, err
		}
		isAlike := other.HookHash == e.HookHash && other.Method == e.Method && other.Path == e.Path && other.Size == e.Size
		isCompared := hasEvent(e) && hasEvent(other)
		if !isAlike || isCompared || other.Number == e.Number {
			continue
		}
		sharesDigest := slices.ContainsFunc(other.Digests, func(d [32]byte) bool { return slices.Contains(e.Digests, d) })
		if sharesDigest && other.Number < e.Number {
			isUnexplained = false
		}
		results := slices.DeleteFunc(slices.Clone(other.Targets), func(t journal.Target) bool { return !slices.Contains(targets, t.To) })
		isAccepted := slices.ContainsFunc(results, func(t journal.Target) bool { return t.State == journal.Accepted })
		isRerun := slices.ContainsFunc(results, func(t journal.Target) bool { return t.Known && t.Chosen })
		if isAccepted || isRerun {
			all = append(all, candidate{other.Number, sharesDigest, isAccepted})
		}
	}
	return all, isUnexplained, nil
}

// withReplacements adds the targets that a replay reaches in the place of failed ones that the hook no longer has.
func withReplacements(failed []string, e journal.Entry, hook pull.Hook) []string {
	present := hook.To
	if len(present) == 0 {
		present = []string{""}
	}
	if !slices.ContainsFunc(failed, func(to string) bool { return !slices.Contains(present, to) }) {
		return failed
	}
	for _, to := range present {
		if !slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.To == to }) {
			failed = append(failed, to)
		}
	}
	return failed
}

// hasSameContent reports whether a delivery has the query and the body of a request. Entry.Path may lack the end of a query.
func (s *server) hasSameContent(ctx context.Context, log deliverylog.Log, number uint64, r webhook.Request) (bool, error) {
	found, err := log.Request(ctx, strconv.FormatUint(number, 10))
	if err != nil {
		return false, err
	}
	d, err := pull.Open(s.log.key, found.Entry, found.Sealed)
	return d.Request.Query() == r.Query() && bytes.Equal(d.Request.Body, r.Body), err
}
