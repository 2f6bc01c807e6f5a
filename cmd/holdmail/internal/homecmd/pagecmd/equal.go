package pagecmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/history"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/homecmd/deliverylog"
)

// searchTimeout limits the search for an equal request, which may have to decrypt most of the log.
const searchTimeout = 10 * time.Second

// checkEqual returns a question if a failed target of a delivery has accepted an equal request: one with the same hook,
// method, path, query and body. Headers do not count, since a resend may have a new time, id and signature. A delivery with an
// Event needs no check, because pull recognises its resends.
func (s *server) checkEqual(stored history.Request) error {
	e, hook := stored.Entry, s.hookOf(stored.Entry)
	targets := withReplacements(failedTargets(e, hook), e, hook)
	if e.Event != [32]byte{} || len(targets) == 0 {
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

// searchEqual returns the start of that question, or "".
func (s *server) searchEqual(ctx context.Context, log deliverylog.Log, stored history.Request, targets []string) (question, error) {
	e, selection := stored.Entry, history.Selection{Newest: math.MaxInt32}
	own, err := pull.Open(s.log.key, e, stored.Sealed)
	if err != nil {
		return "", err
	}
	if s.hookOf(e).Name == e.Hook { // otherwise the log has the hook under several names
		selection.Hook = e.Hook
	}
	// Known says that an earlier equal request was accepted or waited. Only that flag is left once the request has left the log.
	isUnexplained := slices.ContainsFunc(e.Targets, func(t journal.Target) bool { return t.Failed() && t.Known && !t.Chosen })
	for other, err := range log.List(ctx, selection) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return "", err
		}
		isAlike := other.HookHash == e.HookHash && other.Method == e.Method && other.Path == e.Path && other.Size == e.Size
		if !isAlike || other.Number == e.Number {
			continue
		}
		sharesDigest := slices.ContainsFunc(other.Digests, func(d [32]byte) bool { return slices.Contains(e.Digests, d) })
		if sharesDigest && other.Number < e.Number {
			isUnexplained = false
		}
		if !hasAccepted(other, targets) {
			continue
		}
		if isEqual, err := s.hasContent(ctx, log, other, own.Request); err != nil || isEqual {
			return question(fmt.Sprintf("The program has accepted an equal request, with the id %d.", other.Number)), err
		}
	}
	if isUnexplained {
		return "The program has had an equal request, which is no longer in the log.", nil
	}
	return "", nil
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

// hasAccepted reports whether one of the targets has accepted a delivery, also if the owner has replayed it since.
func hasAccepted(e journal.Entry, targets []string) bool {
	return slices.ContainsFunc(e.Targets, func(t journal.Target) bool {
		isRerun := t.Known && t.Chosen
		hasHad := t.State == journal.Accepted || isRerun
		return hasHad && slices.Contains(targets, t.To)
	})
}

// hasContent reports whether a delivery has the query and the body of a request. Entry.Path may lack the end of a query.
func (s *server) hasContent(ctx context.Context, log deliverylog.Log, e journal.Entry, r webhook.Request) (bool, error) {
	found, err := log.Request(ctx, idsOf(e)[0])
	if err != nil {
		return false, err
	}
	d, err := pull.Open(s.log.key, found.Entry, found.Sealed)
	return d.Request.Query() == r.Query() && bytes.Equal(d.Request.Body, r.Body), err
}
