// Package problems collects the one list of what is wrong with a running relay, which holdmail doctor, the alerts, the
// status page and the metrics show.
//
// The checks are those of package relaydoctor. This package decides when they run, answers their calls, and knows which of
// them could not test anything. It does not know where the figures come from, nor how the list is shown.
package problems

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/dismissals"
	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/relaydoctor"
	"github.com/holdmail/holdmail/appliance/status"
)

// Options configure a Collector.
type Options struct {
	// Figures returns an empty Snapshot if ctx has ended.
	Figures func(context.Context) status.Snapshot
	// Probe tests the store, so that the figures show whether it works.
	Probe func(context.Context)
	// Notified returns the URLs of listed owners whose last call has failed, and those that were not called since the start.
	Notified   func() (failing, untested []string)
	Dismissals *dismissals.List
	Booted     time.Time // start of the machine
	Started    time.Time // start of the relay
}

// Collector has the list of a relay. It is safe for concurrent use.
type Collector struct {
	Options
	watched atomic.Bool
	refresh chan struct{} // has an element if Run should call the addresses

	calling sync.Mutex // held while the addresses are called
	called  atomic.Pointer[calls]
}

// New returns a Collector that has called no address yet.
func New(o Options) *Collector {
	c := &Collector{Options: o, refresh: make(chan struct{}, 1)}
	c.called.Store(&calls{})
	return c
}

// Watch says that alerts, the page or the metrics show the list. Until then, Check only tests the store.
func (c *Collector) Watch() { c.watched.Store(true) }

// Status returns the figures with their problems. It makes no call and writes nothing.
func (c *Collector) Status(ctx context.Context) status.Snapshot {
	s := c.Figures(ctx)
	if !s.Time.IsZero() {
		s.Problems = list(findings(s, c.called.Load()))
	}
	return s
}

// DismissedAddresses returns a hint for each address that still fails after its problem was dismissed.
func (c *Collector) DismissedAddresses() []doctor.Finding {
	all := doctor.Dismissed(c.Dismissals.All()).Apply(c.called.Load().findings)
	return slices.DeleteFunc(all, func(f doctor.Finding) bool { return !f.Lasting })
}

// Of returns the problems of a snapshot, and finds them if no Collector has.
func Of(s status.Snapshot) []status.Problem {
	if s.Problems != nil {
		return s.Problems
	}
	return list(wrong(relaydoctor.Check(s), s.Time))
}

// found is a problem with its key.
type found struct {
	status.Problem
	key string
}

// findings returns what is wrong, without what is dismissed.
func findings(s status.Snapshot, called *calls) []found {
	addresses := doctor.Dismissed(s.Dismissed).Apply(called.findings)
	return slices.Concat(wrong(relaydoctor.Check(s), s.Time), wrong(addresses, called.at))
}

func wrong(all []doctor.Finding, checked time.Time) (problems []found) {
	for _, f := range all {
		if f.Wrong() {
			p := status.Problem{Kind: f.Kind, Subject: f.Subject, Text: f.Text, Remedy: f.Do, Checked: checked, Count: f.Count, Last: f.Last}
			problems = append(problems, found{p, f.Key})
		}
	}
	return problems
}

func list(all []found) []status.Problem {
	problems := []status.Problem{}
	for _, f := range all {
		problems = append(problems, f.Problem)
	}
	return problems
}
