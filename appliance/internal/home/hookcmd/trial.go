package hookcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/base/times"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/deliverylog"
	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

const (
	// arrivalTimeout is how long an event may take from the relay into the log. It allows for a lease that has to end.
	arrivalTimeout = 90 * time.Second
	// holdTimeout is how long another event may hold this one up. Pull looks for an unreachable program more often.
	holdTimeout = 10 * time.Second
	// runSlack is the time that a try may need beyond its timeout: to wait for a backlog, and to end the program.
	runSlack = time.Minute
)

// trial follows an event of hook test through the log.
type trial struct {
	log     deliverylog.Log
	hook    pull.Hook
	timeout time.Duration // of its programs
	began   time.Time
	token   string

	event   journal.Entry
	earlier map[string][]journal.Entry // has, for each target that has not had the event, the other events that wait for it
}

// poll calls done until it returns true or an error. It reports whether that was within limit, which done may change.
// Time in which the computer sleeps does not count.
func poll(ctx context.Context, pause time.Duration, limit *time.Duration, done func() (bool, error)) (bool, error) {
	for ; *limit >= 0; *limit -= pause {
		if ok, err := done(); ok || err != nil {
			return ok, err
		}
		if times.Sleep(ctx, pause) != nil {
			return false, ctx.Err()
		}
	}
	return false, nil
}

// find finds the event in the log. Pull saves an event before it answers, so an error without one is the relay's own.
func (t *trial) find(ctx context.Context, answer webhook.Response) error {
	limit := arrivalTimeout
	if answer.Status >= http.StatusMultipleChoices {
		limit = 0
	}
	found, err := poll(ctx, 500*time.Millisecond, &limit, func() (bool, error) {
		for e, err := range t.log.List(ctx, history.Selection{Hook: t.hook.Name, Newest: math.MaxInt32}) {
			if err != nil || e.Trial == t.token {
				t.event = e
				return err == nil, err
			}
		}
		return false, nil
	})
	switch {
	case found:
		return nil
	case err != nil:
		return cli.Temporary(fmt.Errorf("the event was sent, but its result is unknown: %w; see %s hook log", err, cli.ProgramName()))
	case answer.Status >= http.StatusMultipleChoices:
		return fmt.Errorf("the relay has refused the event with %d: %.300s; see %s doctor home", answer.Status, oneLine(string(answer.Body)), cli.ProgramName())
	}
	return cli.Temporary(fmt.Errorf("the relay has accepted the event, but pull has not fetched it, and may still run it; see %s doctor home", cli.ProgramName()))
}

// emptyVariables returns the elements of the hook's Env that name fields, and get nothing from the event. The result of the
// event reports all errors.
func (t *trial) emptyVariables(ctx context.Context, key seal.Key) (empty []string) {
	if len(t.hook.Env) == 0 {
		return nil
	}
	r, _ := t.log.Request(ctx, strconv.FormatUint(t.event.Number, 10))
	d, err := pull.Open(key, r.Entry, r.Sealed)
	if err != nil {
		return nil
	}
	values, _ := t.hook.Variables(d.Request)
	bare, _ := t.hook.Variables(webhook.Request{})
	for i, value := range values {
		if text := t.hook.Env[i]; value == bare[i] && value != strings.ReplaceAll(text, "{{", "{") {
			empty = append(empty, text)
		}
	}
	return empty
}

// await waits until each target has tried the event, or it is held up. Each earlier event may take as long as this one.
func (t *trial) await(ctx context.Context) error {
	run := t.timeout + runSlack
	if t.hook.Ready != (pull.Ready{}) {
		run += t.timeout
	}
	limit, ahead, looked := run, -1, t.began
	_, err := poll(ctx, 100*time.Millisecond, &limit, func() (bool, error) {
		if err := t.refresh(ctx); err != nil || !slices.ContainsFunc(t.event.Targets, isUntried) {
			return true, err
		}
		if time.Since(looked) < holdTimeout || ahead == 0 {
			return false, nil
		}
		looked = time.Now()
		n, err := t.lookAhead(ctx)
		if err != nil || t.isHeld() {
			return true, err
		}
		if n != ahead {
			ahead, limit = n, run
			fmt.Fprintln(os.Stderr, t.progress(n))
		}
		return false, nil
	})
	return err
}

func (t *trial) progress(ahead int) string {
	if ahead > 0 {
		return fmt.Sprintf("the event %d waits for its turn; earlier events: %d", t.event.Number, ahead)
	}
	return fmt.Sprintf("the event %d has arrived; its program may take up to %v", t.event.Number, t.timeout)
}

func isUntried(t journal.Target) bool {
	return t.State == journal.Waiting && t.Tries == 0 && t.Error == ""
}

func (t *trial) refresh(ctx context.Context) error {
	return deliverylog.Each(t.log.List(ctx, history.Selection{IDs: []string{strconv.FormatUint(t.event.Number, 10)}}), func(e journal.Entry) error {
		t.event = e
		return nil
	})
}

// lookAhead finds the earlier events that come before this one at a target, and returns their number.
func (t *trial) lookAhead(ctx context.Context) (n int, err error) {
	t.earlier = map[string][]journal.Entry{}
	err = deliverylog.Each(t.log.List(ctx, history.Selection{Hook: t.hook.Name}), func(e journal.Entry) error {
		before := false
		for _, other := range e.Targets {
			if e.Number < t.event.Number && t.comesFirst(e, other) {
				t.earlier[other.To], before = append(t.earlier[other.To], e), true
			}
		}
		if before {
			n++
		}
		return nil
	})
	return n, err
}

// comesFirst reports whether this event waits at a target until an earlier one has had its turn there.
func (t *trial) comesFirst(e journal.Entry, other journal.Target) bool {
	if other.State != journal.Waiting || !slices.ContainsFunc(t.event.Targets, func(own journal.Target) bool { return own.To == other.To && isUntried(own) }) {
		return false
	}
	return isUnreachable(other) || pathOf(e) == pathOf(t.event) && (other.Tries == 0 || t.hook.Order == "strict" && !e.IsVisit())
}

func isUnreachable(t journal.Target) bool {
	return strings.HasPrefix(t.Error, pull.ErrUnreachable.Error())
}

func pathOf(e journal.Entry) string {
	path, _, _ := strings.Cut(e.Path, "?")
	return cmp.Or(path, "/")
}

// holder says what keeps the event from a target for an unknown time, or returns "".
func (t *trial) holder(to string) string {
	for _, e := range t.earlier[to] {
		other := e.Targets[slices.IndexFunc(e.Targets, func(other journal.Target) bool { return other.To == to })]
		switch {
		case isUnreachable(other):
			return other.Error
		case other.Tries > 0:
			return fmt.Sprintf("the hook has order=strict, and the earlier event %d is failing (%s); %s hook drop %[1]d lets later events pass",
				e.Number, cmp.Or(other.Error, fmt.Sprint("status ", other.Status)), cli.ProgramName())
		}
	}
	return ""
}

func (t *trial) isHeld() bool {
	return !slices.ContainsFunc(t.event.Targets, func(own journal.Target) bool { return isUntried(own) && t.holder(own.To) == "" })
}

// report returns what became of the event at each target. Programs choose some of its words.
func (t *trial) report() string {
	var b strings.Builder
	for _, target := range t.event.Targets {
		line := fmt.Sprint("event ", t.event.Number)
		if t.event.Type != "" {
			line += " (" + t.event.Type + ")"
		}
		if len(t.event.Targets) > 1 {
			line += " to " + deliverylog.WithoutPassword(target.To)
		}
		b.WriteString(oneLine(line+": "+t.result(target)) + "\n")
		b.WriteString(stdoutText("its standard output", target) + streamText("its standard error", target.Stderr, target.Cut.Stderr))
	}
	return b.String()
}

func (t *trial) result(target journal.Target) string {
	words, reason := string(target.State), cmp.Or(target.Error, target.Answer)
	switch {
	case isUntried(target):
		return "waits: " + cmp.Or(t.holder(target.To), "its program has given no result in time")
	case target.State == journal.Waiting && target.Tries == 0:
		words = "waits"
	case target.State == journal.Waiting:
		words = "failed"
	case target.State == journal.SetAside:
		words = "set aside"
	}
	if target.Tries > 0 && target.Status != 0 {
		words += fmt.Sprint(" with ", target.Status)
	}
	if target.Tries > 0 {
		words += fmt.Sprint(" after ", target.Took.Round(time.Millisecond))
	}
	if reason != "" {
		words += ": " + reason
	}
	return words
}

func oneLine(text string) string { return terminal.Text(strings.Join(strings.Fields(text), " ")) }

// verdict returns nil if the event was accepted or skipped.
func (t *trial) verdict() error {
	has := func(states ...journal.State) bool {
		return slices.ContainsFunc(t.event.Targets, func(t journal.Target) bool { return slices.Contains(states, t.State) })
	}
	switch {
	case has(journal.Waiting):
		return cli.Temporary(errors.New("the event was not accepted; " + t.howToDrop()))
	case has(journal.Refused, journal.SetAside, journal.Repeat, journal.Superseded, journal.Dropped):
		return errors.New("the event was not accepted")
	case has(journal.Skipped):
		fmt.Fprintln(os.Stderr, "the hook's filter has kept this event from the program; to send one that passes, name its type with --type, and a file with its JSON with --body")
	}
	return nil
}

func (t *trial) howToDrop() string {
	text := fmt.Sprintf("pull will try it again; to stop that, run: %s hook drop %d", cli.ProgramName(), t.event.Number)
	if t.hook.Order == "strict" {
		text = "with order=strict, later events wait behind it; " + text
	}
	return text
}
