package model

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/policy"
)

const (
	life          = 12 * time.Hour // of a message
	storeMessages = 24
	longestPause  = 8 * time.Hour // between two tries of a target
	restart       = 20 * time.Second
)

// Mail arrives at one small relay, whose policies name two others. These are away for longer than a message lives.
func TestOutagesCostNoMail(t *testing.T) {
	for n := range *histories / 2 {
		seed := firstSeed() + n
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				o := newOutages(t, seed)
				defer o.printHistory()
				for range 14 {
					o.step()
					o.checkReports()
				}
				o.change(o.first, up)
				o.pass(life)
			})
		})
	}
}

// habit is the plan of a user at the small relay. Users fetch their mail there at once, unless they have moved.
type habit struct {
	name    string
	steps   []policy.Step
	moved   bool
	standby bool // the second relay is used only in place of the first
	bad     bool // the first relay has answered a message for this user with 500
}

// letter is a message that the small relay has accepted.
type letter struct {
	*message
	expires time.Time
	bad     bool // the first relay always answers it with 500
}

func (l letter) last() string { return l.bodies[len(l.bodies)-1] }

// outages is a world with a small relay, and two that the plans there name.
type outages struct {
	*world
	small         *node
	first, second string // hosts
	habits        map[*user]*habit
	bystander     *user                // has no policy
	changed       map[string]time.Time // when each link got its state; zero if it always had it
	alive         []letter             // in the order of their expiry
	bad           map[string]bool      // bodies; world.mu guards it
}

func newOutages(t *testing.T, seed uint64) *outages {
	w := emptyWorld(t, seed)
	hosts := w.allHosts()
	o := &outages{
		world: w, first: hosts[1], second: hosts[2], bystander: newUser("sam", false),
		habits: map[*user]*habit{}, changed: map[string]time.Time{}, bad: map[string]bool{},
	}
	w.wallets = append(w.wallets, newUser("cid", false), newUser("dan", false), newUser("fay", false))
	o.small = newRelay(w, hosts[0], limits{ttl: life, mailbox: 5, all: storeMessages, box: 1 << 24})
	w.relays, w.hosts[hosts[0]] = []*node{o.small}, o.small
	for _, host := range hosts[1:3] {
		r := newRelay(w, host, limits{ttl: life, mailbox: 1e3, all: 1e4, box: 1 << 24})
		w.relays, w.hosts[host] = append(w.relays, r), o.watched(r)
	}
	for i, u := range w.payloads {
		for _, r := range w.relays {
			u.register(r, aliases[i], r.host)
		}
	}
	for _, u := range w.users() {
		h := o.drawHabit()
		plan := policy.Action{Type: policy.DeliveryPlan, Entry: h.steps[0].ID, Steps: h.steps}
		if len(h.steps) > 1 {
			plan.Transitions = []policy.Transition{{From: h.steps[0].ID, To: h.steps[1].ID, Trigger: policy.Failure, Mode: policy.Next}}
		}
		o.habits[u] = &h
		u.setPlan(o.small, plan)
		w.note("%v: %s", u, h.name)
	}
	return o
}

func (o *outages) drawHabit() habit {
	step := func(kind string, desired int, hosts ...string) policy.Step {
		s := policy.Step{ID: kind, Type: kind}
		for i, host := range hosts {
			s.Targets = append(s.Targets, policy.Target{ServiceDID: "did:web:" + host, ServiceID: "did:web:" + host + "#" + kind, Priority: 9 - i, Weight: 1})
		}
		if kind == policy.Store {
			s.Placement = &policy.Placement{Desired: desired, Required: 1, Selection: policy.Priority}
		}
		return s
	}
	here := o.small.host
	copies := habit{name: "copy", steps: []policy.Step{step(policy.Store, 2, here, o.first)}}
	return pick(o.world, copies, copies, copies,
		habit{name: "two copies elsewhere", steps: []policy.Step{step(policy.Store, 2, o.first, o.second)}},
		habit{name: "forward", moved: true, steps: []policy.Step{step(policy.Forward, 1, o.first)}},
		habit{name: "forward, or else keep", moved: true, steps: []policy.Step{step(policy.Forward, 1, o.first), step(policy.Store, 1, here)}},
		habit{name: "forward with a standby", moved: true, standby: true, steps: []policy.Step{step(policy.Forward, 1, o.first, o.second)}},
		habit{name: "store with a standby", standby: true, steps: []policy.Step{step(policy.Store, 1, o.first, o.second)}},
	)
}

// watched returns a relay whose users get each envelope that it accepts. The first relay fails at bad ones.
func (o *outages) watched(r *node) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		o.mu.Lock()
		bad := r.host == o.first && o.bad[string(body)]
		o.mu.Unlock()
		if bad {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		req.Body = io.NopCloser(bytes.NewReader(body))
		if r.ServeHTTP(w, req); accepted(w.(*httptest.ResponseRecorder)) {
			o.seen(r.host + string(body))
		}
	}
}

// seen records that an envelope, behind the name of a host, was at that host.
func (o *outages) seen(at string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.findings[finding{body: at}] = true
}

func (o *outages) wasAt(host string, l letter) bool { return o.has(finding{body: host + l.last()}) }

func (o *outages) step() {
	switch o.random.IntN(8) {
	case 0, 1:
		o.change(pick(o.world, o.first, o.first, o.second), pick(o.world, up, down, badGateway))
		o.mail(o.users()...)
	case 2:
		o.pass(pick(o.world, time.Hour, life-time.Hour, 2*life))
	case 3:
		o.note("the small relay restarts")
		o.small.stop()
		o.small.start()
	case 4:
		o.pass(time.Hour)
		o.mail(o.users()...)
	default:
		o.mail(pick(o.world, o.users()...))
	}
}

func (o *outages) change(host string, l link) {
	if o.links[host] != l {
		o.note("the link to %s is %d", host, l)
		o.set(host, l)
		o.changed[host] = time.Now()
	}
}

// works reports whether a host has been up for so long.
func (o *outages) works(host string, d time.Duration) bool {
	return o.links[host] == up && time.Since(o.changed[host]) >= d
}

// mail sends a few messages to each of the users, and checks what has become of them after a minute and after two.
func (o *outages) mail(to ...*user) {
	works := o.works(o.first, longestPause)
	restarts := works && o.chance(4) && !slices.ContainsFunc(o.users(), func(u *user) bool { return o.habits[u].bad })
	if restarts {
		o.note("%s restarts", o.first)
		o.set(o.first, pick(o.world, down, badGateway))
	}
	var sent []letter
	for _, u := range to {
		for range 1 + o.random.IntN(5) {
			h := o.habits[u]
			bad := works && !restarts && !h.bad && o.chance(4)
			h.bad = h.bad || bad
			if l, ok := o.send(u, bad); ok && !bad && (u.key != nil || o.waits(l)) {
				sent = append(sent, l)
			}
		}
	}
	o.checkRoom()
	if o.pass(restart); restarts {
		o.set(o.first, up)
	}
	o.pass(time.Minute - restart)
	for _, l := range sent {
		if o.habits[l.to[0]].standby && o.links[o.first] != up && o.works(o.second, longestPause) && !o.wasAt(o.second, l) {
			o.Errorf("no standby: %s is not at %s after a minute", l.name, o.second)
		}
	}
	o.pass(time.Minute)
	for _, l := range sent {
		h := o.habits[l.to[0]]
		switch {
		case works && h.standby && o.wasAt(o.second, l):
			o.Errorf("scattered: %s is at %s", l.name, o.second)
		case works && !o.wasAt(o.first, l) && (l.payload || h.moved || o.waits(l)): // an extra copy may be skipped
			o.Errorf("held up: %s is not at %s after two minutes", l.name, o.first)
		}
	}
}

// send sends a message to the small relay, and reports whether that has accepted it.
func (o *outages) send(u *user, bad bool) (l letter, ok bool) {
	m, path := o.compose(o.small, u, []*user{u})
	l = letter{m, time.Now().Add(life), bad}
	o.mu.Lock()
	o.bad[l.last()] = bad
	o.mu.Unlock()
	for _, body := range m.bodies {
		ok = accepted(o.call(o.small.host, path, nil, []byte(body)))
	}
	o.note("%s for %v, bad: %t, accepted: %t", m.name, u, bad, ok)
	if o.look(u); ok {
		o.alive = append(o.alive, l)
	}
	return l, ok
}

// look records what is in the mailbox of a user at the small relay. The user fetches it, unless it has moved.
func (o *outages) look(u *user) {
	synctest.Wait()
	bodies, acknowledge := u.fetch(o.small, false)
	for _, body := range bodies {
		o.seen(o.small.host + body)
	}
	if h := o.habits[u]; h == nil || !h.moved {
		acknowledge()
	}
}

// bodiesOf returns what the small relay has under a name.
func (o *outages) bodiesOf(name string) (all []string) {
	for m, err := range o.small.store.Mailbox().List(o.Context(), name, "") {
		o.must(err)
		var body strings.Builder
		_, err = m.Body.WriteTo(&body)
		o.must(err)
		all = append(all, body.String())
	}
	return all
}

// waits reports whether an envelope of DIDComm is in the outbox.
func (o *outages) waits(l letter) bool {
	return slices.Contains(o.bodiesOf(mailbox.OutboxOf(l.to[0].did)), l.last())
}

func (o *outages) wasAnywhere(l letter) bool {
	return o.wasAt(o.small.host, l) || o.wasAt(o.first, l) || o.wasAt(o.second, l)
}

// checkRoom fails if the small relay refuses the mail of the bystander, although the copies that it needs leave more than
// a quarter of it free.
func (o *outages) checkRoom() {
	needed := 0
	for _, u := range o.wallets {
		o.look(u)
		needed += len(o.bodiesOf(u.did))
	}
	for _, l := range o.alive {
		if !l.payload && !o.wasAnywhere(l) {
			needed++
		}
	}
	if l, ok := o.send(o.bystander, false); !ok && needed < storeMessages*3/4 {
		o.Errorf("crowded out: %s is refused, and the store needs only %d messages", l.name, needed)
	}
}

// pass lets time pass. It fails for a message that expires outside all mailboxes, although a target has just worked.
func (o *outages) pass(d time.Duration) {
	const margin = 10 * time.Second
	end := time.Now().Add(d)
	for ; len(o.alive) > 0 && o.alive[0].expires.Before(end.Add(margin)); o.alive = o.alive[1:] {
		l := o.alive[0]
		time.Sleep(time.Until(l.expires) - margin)
		if o.wasAnywhere(l) {
			continue
		}
		o.look(l.to[0])
		if !o.wasAnywhere(l) && (!l.bad && o.works(o.first, time.Minute) || o.habits[l.to[0]].standby && o.works(o.second, time.Minute)) {
			o.Errorf("lost: %s has expired outside all mailboxes", l.name)
		}
	}
	time.Sleep(time.Until(end))
	synctest.Wait()
}
