package pull

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// steady is a web server that takes its time for each delivery.
type steady time.Duration

func (s steady) Deliver(context.Context, Delivery) (webhook.Response, error) {
	time.Sleep(time.Duration(s))
	return webhook.Response{Status: 200}, nil
}

type steadyScript struct{ steady }

func (steadyScript) CheckStart(Hook) error { return nil }

func TestOnlyAQuickWebServerWithoutAnOrderSharesSyncs(t *testing.T) {
	const quick, backlog = steady(time.Millisecond), 100
	for _, tt := range []struct {
		name, order string
		handler     Handler
		want        int
	}{
		{"a quick web server", "", quick, 4}, // the arrival, two groups that become due, and the end
		{"a slow one", "", steady(time.Second), 1 + backlog},
		{"an order", strict, quick, 1 + backlog},
		{"a script", "", steadyScript{quick}, 1 + 2*backlog},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := idlePull(t)
			p.Targets = func(string) (Handler, error) { return tt.handler, nil }
			p.hooks.served = map[string]Hook{"hook": {Order: tt.order}}
			for i := range backlog {
				d := p.addWaiting(strconv.Itoa(i), "hook", 10)
				d.request = &webhook.Request{Method: "POST"}
				p.save(d, func() {})
				p.enqueue(d, "")
			}
			syncs := 0
			for len(p.pending) > 0 || !p.unsyncedSince.IsZero() {
				for p.launch(t.Context()); p.canCommit(); p.launch(t.Context()) {
					if p.unsaved.needSync {
						syncs++
					}
					p.commit()
				}
				p.wait(t.Context(), tick)
			}
			if syncs != tt.want {
				t.Errorf("%s: %d saves with a sync, want %d", tt.name, syncs, tt.want)
			}
		})
	}
}
