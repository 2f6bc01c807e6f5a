// Package model holds the rule of delivery policies against random histories: for each recipient, an accepted message is
// fetchable at a place that its policy names, or in the mailbox here with a reason that the owner can see.
//
// Three relays and a foreign one run in one process, with a simulated clock and network. One kind of history has random
// plans, and the other has long outages.
package model

import (
	"flag"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/policy"
)

var histories = flag.Uint64("histories", sized[uint64](12, 100), "number of histories; the seed of each is its name")

func TestAnAcceptedMessageIsFetchable(t *testing.T) {
	for n := range *histories {
		seed := firstSeed() + n
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				defer w.printHistory()
				for _, u := range w.users() {
					w.plan(u, w.relays[0])
					w.plan(u, pick(w, w.relays...))
				}
				for range 40 {
					w.step()
					w.checkReports()
				}
				w.settle()
				w.check()
			})
		})
	}
}

// step makes one thing happen. The relays go on with their work meanwhile.
func (w *world) step() {
	r, u := pick(w, w.relays[0], pick(w, w.relays...)), pick(w, w.users()...)
	switch w.random.IntN(16) {
	case 0:
		w.plan(u, r)
	case 1, 2:
		host, l := pick(w, w.allHosts()...), pick(w, up, down, losesAnswers)
		w.note("the link to %s is %d", host, l)
		w.set(host, l)
	case 3:
		closed := pick(w, nil, []string{u.did})
		w.note("%s is closed to %v", r.host, closed)
		r.close(closed)
	case 4:
		w.note("%s restarts", r.host)
		r.stop()
		r.start()
	case 5, 6:
		time.Sleep(pick(w, time.Second, 5*time.Minute, time.Hour))
	case 7, 8:
		w.drain(u, r)
	case 9: // a user who fetches each message at once
		for range 10 {
			w.drain(u, r)
			w.send(r, u)
		}
	default:
		w.send(r, u)
	}
}

// plan gives a user a random plan at a relay.
func (w *world) plan(u *user, r *node) {
	plan, forwards := policy.Action{Type: policy.DeliveryPlan, Entry: "0"}, false
	text := ""
	for i := range 1 + w.random.IntN(3) {
		s := policy.Step{ID: fmt.Sprint(i), Type: pick(w, policy.Forward, policy.Forward, policy.Store, policy.Store, policy.Archive)}
		if s.Type == policy.Forward && forwards {
			s.Type = policy.Store
		}
		forwards = forwards || s.Type == policy.Forward
		if i > 0 {
			trigger := pick(w, policy.Always, policy.Success, policy.Failure)
			plan.Transitions = append(plan.Transitions, policy.Transition{From: fmt.Sprint(i - 1), To: s.ID, Trigger: trigger, Mode: policy.Next})
			text += " on " + trigger
		}
		text += " " + s.Type
		for _, host := range w.random.Perm(4)[:1+w.random.IntN(2)] {
			id := "did:web:" + w.allHosts()[host]
			s.Targets = append(s.Targets, policy.Target{ServiceDID: id, ServiceID: id + "#" + s.Type, Weight: 1})
			text += " " + w.allHosts()[host]
		}
		if s.Type == policy.Store {
			desired := 1 + w.random.IntN(len(s.Targets))
			s.Placement = &policy.Placement{Desired: desired, Required: 1 + w.random.IntN(desired), Selection: policy.Priority}
			text += fmt.Sprintf(" (%d, at least %d)", desired, s.Placement.Required)
		}
		plan.Steps = append(plan.Steps, s)
	}
	w.note("%v at %s:%s", u, r.host, text)
	u.setPlan(r, plan)
}

// compose returns a message for a user at a relay, and the path that takes it. It may be for a whole group of wallets.
func (w *world) compose(r *node, u *user, group []*user) (m *message, path string) {
	m = &message{name: fmt.Sprint("m", len(w.history)), payload: u.key != nil, to: []*user{u}, origin: r.host}
	if !m.payload {
		m.to = pick(w, m.to, group)
		var recipients []string
		for _, u := range m.to {
			recipients = append(recipients, `{"header":{"kid":"`+u.did+`#1"}}`)
		}
		m.bodies = []string{fmt.Sprintf(`{"protected":"e30","ciphertext":%q,"recipients":[%s]}`, m.name, strings.Join(recipients, ","))}
		return m, "/api/v1/messages"
	}
	to := u.did
	if alias := pick(w, aliases...); w.aliases[r.host][alias] == u {
		to, m.alias = alias, alias
	}
	chunks, setID := pick(w, 1, 1, 1, 2), uuid.NewV4().String()
	for i := range chunks {
		set := ""
		if chunks > 1 {
			set = fmt.Sprintf(`"message_group_id":%q,"sequence_number":%d,"total_chunks":%d,`, setID, i, chunks)
		}
		m.bodies = append(m.bodies, fmt.Sprintf(`{"message_id":%q,"to":%q,%s"payload":{"name":%q}}`, uuid.NewV4().String(), to, set, m.name))
	}
	return m, "/relay"
}

// send sends a message. Its sender may repeat it, and may claim to be a relay.
func (w *world) send(r *node, u *user) {
	m, path := w.compose(r, u, w.wallets)
	w.mu.Lock()
	w.messages = append(w.messages, m)
	w.mu.Unlock()
	header := http.Header{}
	if w.chance(10) {
		header.Set(pick(w, deliver.ForwardedHeader, "Holdmail-Copy"), "1")
	}
	status, ids := 0, 0
	for _, body := range m.bodies {
		answer := w.call(r.host, path, header, []byte(body))
		if status = 0; answer != nil {
			status, ids = answer.Code, idsIn(answer.Body.Bytes())
		}
		if !accepted(answer) {
			break
		}
		if w.chance(5) {
			w.call(r.host, path, header, []byte(body))
		}
	}
	w.note("%s in %d parts for %v %s at %s with %v: %d", m.name, len(m.bodies), m.to, m.alias, r.host, header, status)
	kept := slices.DeleteFunc(slices.Clone(m.to), func(u *user) bool { return !r.Keeps(did.ID(u.did)) })
	switch {
	case status/100 == 2 && (m.payload || ids == len(kept)):
		m.owed, m.planned = kept, !slices.ContainsFunc(kept, func(u *user) bool { return u.plans[r.host] == nil })
	case status/100 == 2:
		w.Errorf("%s has %d ids, want one for each of %v", m.name, ids, kept)
	case status == http.StatusTooManyRequests, status == http.StatusInsufficientStorage:
		w.checkRefusal(r, m)
	}
}

// checkRefusal fails if a message was refused for lack of room, although its plan begins with an empty mailbox here.
// Parcels that an earlier plan has left in the outbox are no second copies, and share the space of the cache.
func (w *world) checkRefusal(r *node, m *message) {
	u := m.to[0]
	plan := u.plans[r.host]
	if len(m.to) > 1 || plan == nil || !storesFirstAt(*plan, r.host) || m.payload && u.sentAway[r.host] {
		return
	}
	if waiting, _ := u.fetch(r, false); len(waiting) == 0 {
		w.Errorf("blocked: %s is refused, and the mailbox is empty", m.name)
	}
}

func storesFirstAt(plan policy.Action, host string) bool {
	first := plan.Steps[0]
	isHere := func(t policy.Target) bool { return t.ServiceDID == "did:web:"+host }
	return first.Type == policy.Store && slices.ContainsFunc(first.Targets[:first.Placement.Desired], isHere)
}

// drain has a user fetch its mail at a relay, and checks that the mail may be there. It returns how much there was.
func (w *world) drain(u *user, r *node) int {
	synctest.Wait()
	bodies, acknowledge := u.fetch(r, false)
	unnamed := map[*message]bool{}
	for _, body := range bodies {
		w.found(body, u, r.host, false)
		switch m := w.messageOf(body); {
		case u.names[r.host]:
		case m.origin != r.host:
			w.Errorf("stray: %s is at %s for %v, who has never named that relay", m.name, r.host, u)
		case m.planned && slices.Contains(m.owed, u):
			unnamed[m] = true
		}
	}
	if dead := u.deadLetters(r); dead < len(unnamed) {
		w.Errorf("unexplained: %v has %d messages at %s against its policy, and %d dead letters", u, len(unnamed), r.host, dead)
	}
	acknowledge()
	if len(bodies) > 0 {
		w.note("%v fetches %d at %s", u, len(bodies), r.host)
	}
	return len(bodies)
}

// settle repairs the network, and has the users fetch until nothing comes any more.
func (w *world) settle() {
	for _, host := range w.allHosts() {
		w.set(host, up)
	}
	for quiet := 0; quiet < 4; quiet++ { // longer than the longest pause between two tries
		time.Sleep(2 * time.Hour)
		for _, r := range w.relays {
			for _, u := range w.users() {
				archived, acknowledge := u.fetch(r, true)
				for _, body := range archived {
					w.found(body, u, r.host, true)
				}
				if acknowledge(); w.drain(u, r)+len(archived) > 0 {
					quiet = -1
				}
			}
		}
	}
	for _, host := range w.allHosts() {
		w.set(host, down)
	}
	w.foreign.returning.Wait()
}

// checkReports fails if a relay reports other copies and dead letters than it would after reading all notes.
func (w *world) checkReports() {
	synctest.Wait()
	figures := func(s *dispatch.Service) map[string]int64 {
		r, err := s.Report(w.Context())
		w.must(err)
		all := map[string]int64{}
		for _, t := range r.Targets {
			if t.Waiting > 0 {
				all[fmt.Sprint(t.Name, " since ", t.Since)] = t.Waiting
			}
		}
		for _, d := range r.DeadLetters {
			all[fmt.Sprint(d.Reason, " until ", d.Newest)] = d.Count
		}
		return all
	}
	for _, r := range w.relays {
		if got, want := figures(r.dispatch), figures(dispatch.New(r.dispatch.Options)); !maps.Equal(got, want) {
			w.Errorf("%s reports %v, want %v", r.host, got, want)
		}
	}
}

// check fails for each accepted envelope that its recipient has not got.
func (w *world) check() {
	for _, m := range w.messages {
		for _, u := range m.owed {
			for _, body := range m.bodies {
				if !w.has(finding{body, u, false}) && !(u.archive && w.has(finding{body, u, true})) {
					w.Errorf("lost: %s (to a group: %t, to an alias: %t, OpenPayload: %t) for %v", m.name, len(m.to) > 1, m.alias != "", m.payload, u)
				}
			}
		}
	}
}
