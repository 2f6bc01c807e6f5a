package homedoctor

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookhash"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// Deliveries is the log of a home computer. history.Log and history.Client have these methods.
type Deliveries interface {
	List(ctx context.Context, s history.Selection) iter.Seq2[journal.Entry, error]
	Request(ctx context.Context, id string) (history.Request, error)
}

// strayQuotes matches a filter that begins with a quote, or has a value in quotes.
var strayQuotes = lazy.Regexp(`^['"„\p{Pi}\p{Pf}]|[=,]['"„\p{Pi}\p{Pf}].*['"\p{Pi}\p{Pf}](,|$)`)

// quotes adds a hint for each filter with quotes that neither a shell nor the hooks file has removed.
func (f *findings) quotes(hook pull.Hook) {
	for _, text := range slices.Concat([]string{strings.Join(hook.On, ",")}, hook.If, hook.Match, hook.Unless) {
		if strayQuotes().MatchString(text) {
			f.Hint("unless events have these quotes, remove them with holdmail hook set "+hook.Name+`; the hooks file takes only double quotes around a whole option's value, as in if="name=Ann Lee"`,
				"hook %s: quotes have become part of its filter %s", hook.Name, terminal.Line(text))
		}
	}
}

// filters reports the hooks whose filters pass no real event.
func (f *findings) filters(ctx context.Context, h Computer) {
	hooks, _ := h.Hooks() // an error is reported already
	hooks = slices.DeleteFunc(slices.Clone(hooks), func(hook pull.Hook) bool { return filterOf(hook).IsEmpty() })
	for _, hook := range hooks {
		f.quotes(hook)
	}
	if h.Log == nil || len(hooks) == 0 {
		return
	}
	err := h.Log(ctx, func(log Deliveries) error {
		events, err := realEvents(ctx, log, hooks)
		if err != nil {
			return err
		}
		for _, hook := range hooks {
			if s := sampleOf(ctx, h.Key, log, hook, events); !s.passes {
				f.closedFilter(s)
			}
		}
		return nil
	})
	if err != nil {
		f.Hint("see what holdmail hook log says", "the filters of the hooks were not tested: %v", err)
	}
}

// closedFilter reports a filter that has passed nothing. Only a field that pushes lack is a problem, because a healthy hook can
// wait a week for its tag or its label.
func (f *findings) closedFilter(s *sample) {
	name, isWrong := s.hook.Name, false
	for _, field := range slices.Sorted(maps.Keys(s.fields)) {
		if s.fields[field] == eventfilter.Plain {
			continue
		}
		was := "missing"
		if s.fields[field] == eventfilter.Nested {
			was = "an object, a list or missing"
		}
		replay := s.adviseReplay(", and then %s if it should have run", s.lastPush)
		do := fmt.Sprintf("compare it with holdmail hook show --body %d, run holdmail hook set %s with the right --if for each condition%s", s.lastPush.Number, name, replay)
		f.Wrong(problemkind.FieldMissing, do, "hook %s: the field %s of --if was %s in each of the last pushes, so no event passes the filter; the last, "+QuotedEvent+"%s",
			name, field, was, s.lastPush.Number, s.lastPush.Received.Local().Format(time.DateTime)).About(name + " " + field).LastAt(s.lastPush.Received).
			UntilDismissed("; if only other events have the field, run holdmail doctor --dismiss")
		isWrong = true
	}
	if isWrong || s.reason == nil {
		return
	}
	replay := s.adviseReplay(", and run %s", s.lastSkipped)
	f.Hint(fmt.Sprintf("if it should have run, see holdmail hook show --body %d, correct the filter with holdmail hook set %s%s", s.lastSkipped.Number, name, replay),
		"hook %s: its filter has skipped events, and passed none; the last, "+QuotedEvent+"%s: %v", name, s.lastSkipped.Number, s.lastSkipped.Received.Local().Format(time.DateTime), s.reason)
}

func filterOf(h pull.Hook) eventfilter.Filter {
	return eventfilter.Filter{On: h.On, If: h.If, Match: h.Match, Unless: h.Unless}
}

// class names the events of a hook that are sampled together.
type class struct {
	hookHash      string
	skipped, push bool
}

// realEvents returns the numbers of some events of the hooks, without tests and stray requests.
func realEvents(ctx context.Context, log Deliveries, hooks []pull.Hook) (map[class][]uint64, error) {
	events := map[class][]uint64{}
	for e, err := range log.List(ctx, samplesOf(hooks)) {
		if err != nil {
			return nil, err
		}
		if e.Trial == "" && !e.Unverified && !e.IsVisit() && !slices.ContainsFunc(e.Targets, isRefusedForPath) {
			c := class{e.HookHash, slices.ContainsFunc(e.Targets, isSkipped), signature.IsPush(e.Type)}
			events[c] = append(events[c], e.Number)
		}
	}
	return events, nil
}

// maxSamples is how many events of a class are opened.
const maxSamples = 10

// sample is what the last real events of a hook show about its filter, which may have changed since they came.
type sample struct {
	hook    pull.Hook
	passes  bool // one of them passes, and the rest is incomplete
	entries []journal.Entry

	lastSkipped journal.Entry
	reason      error // why that one does not pass; nil if none was skipped

	lastPush journal.Entry
	fields   map[string]eventfilter.Kind // has the most that a push has had for each field of --if, if --on names pushes
}

// sampleOf opens the last events until one passes. The skipped ones come last.
func sampleOf(ctx context.Context, key seal.Key, log Deliveries, hook pull.Hook, events map[class][]uint64) *sample {
	s, hash := &sample{hook: hook, fields: map[string]eventfilter.Kind{}}, hookhash.Text(hook.ID)
	for _, c := range []class{{hash, false, true}, {hash, false, false}, {hash, true, true}, {hash, true, false}} {
		numbers := slices.Sorted(slices.Values(events[c]))
		for _, number := range numbers[max(0, len(numbers)-maxSamples):] {
			r, err := log.Request(ctx, strconv.FormatUint(number, 10))
			if err != nil {
				continue // it has just left the log
			}
			if d, err := pull.Open(key, r.Entry, r.Sealed); err == nil {
				s.add(r.Entry, d.Request)
			}
			if s.passes {
				return s
			}
		}
	}
	return s
}

func isSkipped(t journal.Target) bool { return t.State == journal.Skipped }

// adviseReplay advises a replay of e for the targets that have accepted no sampled delivery of its event.
func (s *sample) adviseReplay(format string, e journal.Entry) string {
	accepted := map[string]bool{}
	for _, other := range s.entries {
		isSameEvent := e.Event != [32]byte{} && other.Event == e.Event
		for _, t := range other.Targets {
			if isSameEvent && (t.State == journal.Accepted || t.Known) {
				accepted[t.To] = true
			}
		}
	}
	advice := adviseReplay(format, s.hook, e, func(t journal.Target) bool { return (isSkipped(t) || t.Failed()) && !accepted[t.To] })
	if advice == "" {
		return ""
	}
	return advice + warnOfSecondRun(s.hook, e)
}

// add takes in an event, unless it is a ping or a challenge.
func (s *sample) add(e journal.Entry, r webhook.Request) {
	sender, _ := signature.Of(s.hook.Verify) // without a sender, events have no types
	if sender.IsChallenge(r) || signature.IsPing(r) {
		return
	}
	s.entries = append(s.entries, e)
	types := sender.Types(r)
	reason := filterOf(s.hook).Check(types, r.Body)
	s.passes = reason == nil
	if e.Number > s.lastSkipped.Number && slices.ContainsFunc(e.Targets, isSkipped) {
		s.lastSkipped, s.reason = e, reason
	}
	wantsPush := func(on string) bool {
		return signature.IsPush(strings.TrimSuffix(on, "*")) && eventfilter.HasType([]string{on}, types)
	}
	document := eventfilter.DocumentOf(r.Body)
	if len(document) == 0 || !slices.ContainsFunc(s.hook.On, wantsPush) {
		return
	}
	if e.Number > s.lastPush.Number {
		s.lastPush = e
	}
	for _, text := range s.hook.If {
		c, _ := eventfilter.ParseCondition(text) // the hook has passed that
		// The push of a tag has no commits, and one that deletes a branch has no head_commit.
		if _, kind := document.Find(c.Path); kind != eventfilter.Missing || !document.IsEmptyAbove(c.Path) {
			s.fields[c.Field()] = max(s.fields[c.Field()], kind)
		}
	}
}
