package pull_test

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// endless is a handler that prints, reports its start, and works until it is stopped.
type endless chan pull.Delivery

func (e endless) Deliver(ctx context.Context, d pull.Delivery) (webhook.Response, error) {
	io.WriteString(d.Stdout, "building")
	e <- d
	<-ctx.Done()
	return webhook.Response{}, ctx.Err()
}

type endlessScript struct{ endless }

func (endlessScript) CheckStart(pull.Hook) error { return nil }

// interrupt ends pull while the first delivery runs, and returns that as the handler and the log had it. A kill leaves the
// journal as it was then.
func (h *home) interrupt(isScript, kill bool) (pull.Delivery, journal.Entry) {
	h.Helper()
	started := make(endless)
	var handler pull.Handler = started
	if isScript {
		handler = endlessScript{started}
	}
	log, stop := h.start(func(p *pull.Pull) {
		p.StopTimeout, p.Targets = 0, func(string) (pull.Handler, error) { return handler, nil }
	})
	d := <-started
	h.awaitAcks(1)
	e, errFind := log.Journal.Find(1)
	file, errRead := os.ReadFile(h.journal)
	redo, errRedo := os.ReadFile(h.journal + "-redo")
	stop()
	if kill {
		errRead = errors.Join(errRead, errRedo, os.WriteFile(h.journal, file, 0o600), os.WriteFile(h.journal+"-redo", redo, 0o600))
	}
	if err := errors.Join(errFind, errRead); err != nil {
		h.Fatal(err)
	}
	return d, e
}

func TestThreeRunsThatAreCutShortSetAnEventAside(t *testing.T) {
	for _, kill := range []bool{false, true} {
		h := newSite(t, "order=strict")
		h.push("v1")
		for run := range 3 {
			if d, e := h.interrupt(true, kill); d.Repeat != (run > 0) || e.Failing() != (run > 0) || !e.Targets[0].Running.Equal(h.now) {
				t.Errorf("kill = %v, run %d: Repeat = %v, and the log has %+v; want it running, and a repeat after the first", kill, run+1, d.Repeat, e.Targets)
			}
			if got := h.entry(1).Targets[0]; got.Tries != run+1 || !got.Running.IsZero() || !strings.Contains(got.Error, "cut short") || !kill && got.Stdout != "building" {
				t.Errorf("kill = %v: after run %d, the log has %+v", kill, run+1, got)
			}
		}
		h.push("v2")
		h.mustPullOnce()
		h.expectStates("v1 aside, v2 accepted")
	}
}

func TestOnlyRunsInARowThatAreCutShortCount(t *testing.T) {
	h := newSite(t, "")
	h.push("v1")
	h.fail("v1")
	for range 2 {
		h.interrupt(true, true)
		h.interrupt(true, false)
		h.mustPullOnce()
	}
	h.expectStates("v1 waiting")
}

func TestAWebServerIsRunningWithoutASavedStart(t *testing.T) {
	h := newSite(t, "")
	h.push("v1")
	if _, e := h.interrupt(false, true); e.Targets[0].Running.IsZero() {
		t.Errorf("the log has %+v, want it running", e.Targets)
	}
	if got, want := h.entry(1).Targets[0], (journal.Target{State: journal.Waiting, Marked: true}); got != want {
		t.Errorf("after a kill, the log has %+v, want %+v", got, want)
	}
}

func TestTheTryAfterAStopOrAKillIsARepeatAlsoAtAnotherTarget(t *testing.T) {
	for _, isScript := range []bool{false, true} {
		for _, kill := range []bool{false, true} {
			h := newSite(t, "to=http://old")
			h.push("v1")
			h.interrupt(isScript, kill)
			h.push("v2")
			h.setOptions("verify=github to=http://new")
			h.mustPullOnce()
			if got := h.handler.repeats(); !slices.Equal(got, []string{"v1"}) {
				t.Errorf("script: %v, kill: %v: %q are marked, want v1", isScript, kill, got)
			}
		}
	}
}

// scripted makes a handler a script.
type scripted struct{ *handler }

func (scripted) CheckStart(pull.Hook) error { return nil }

func TestWhichFailuresMayHaveRun(t *testing.T) {
	for _, tt := range []struct {
		name     string
		isScript bool
		status   int // 0 stands for an error
		exits    bool
		want     bool
	}{
		{name: "500", status: 500},
		{name: "502", status: 502, want: true},
		{name: "503", status: 503},
		{name: "504", status: 504, want: true},
		{name: "an error of a handler"},
		{name: "a script that exits", isScript: true, exits: true},
		{name: "a script that is killed or timed out", isScript: true, want: true},
	} {
		h := newSite(t, "")
		h.push("v1")
		h.handler.answer = func(d pull.Delivery) (webhook.Response, error) {
			if tt.exits {
				d.Exited(1)
			}
			if tt.status == 0 {
				return webhook.Response{}, errors.New("it has failed")
			}
			return webhook.Response{Status: tt.status}, nil
		}
		var to pull.Handler = h.handler
		if tt.isScript {
			to = scripted{h.handler}
		}
		h.pullOnceWith(to)
		h.fail("v1")
		h.pullOnceWith(to)
		h.pullOnceWith(to)
		if got := h.handler.got; len(got) != 3 || got[0].Repeat || got[1].Repeat != tt.want || got[2].Repeat != tt.want {
			t.Errorf("%s: %d of %d tries are marked; want three tries, and both retries marked: %v", tt.name, len(h.handler.repeats()), len(got), tt.want)
		}
	}
}

// trapping is a script that exits with 75 when it is stopped.
type trapping struct{ endlessScript }

func (s trapping) Deliver(ctx context.Context, d pull.Delivery) (webhook.Response, error) {
	s.endless <- d
	<-ctx.Done()
	return webhook.Response{Status: 503}, nil
}

func TestAScriptThatAsksForARetryAtAStopIsCutShort(t *testing.T) {
	h, started := newSite(t, ""), make(endless)
	h.push("v1")
	_, stop := h.start(func(p *pull.Pull) {
		p.StopTimeout, p.Targets = 0, func(string) (pull.Handler, error) { return trapping{endlessScript{started}}, nil }
	})
	<-started
	stop()
	if got := h.entry(1).Targets[0]; got.CutShort != 1 || !got.Marked {
		t.Errorf("the log has %+v, want a run that was cut short", got)
	}
}

func TestASingleRunKeepsItsStatusFreshWhileAScriptWorks(t *testing.T) {
	h, started := newSite(t, ""), make(endless)
	var passed atomic.Int64
	h.push("v1")
	_, stop := h.start(func(p *pull.Pull) {
		p.Once, p.StopTimeout = true, 0
		p.Now = func() time.Time { return h.now.Add(time.Duration(passed.Load())) }
		p.Targets = func(string) (pull.Handler, error) { return endlessScript{started}, nil }
	})
	defer stop()
	<-started
	for _, d := range []time.Duration{25 * time.Minute, 50 * time.Minute} { // the last poll may still renew it once
		passed.Store(int64(d))
		eventually(t, "the status is renewed", func() bool { return inspectStatus(h).Updated.Equal(h.now.Add(d)) })
	}
}
