package dispatch

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

const ownDID = "did:web:here"

func isHere(t policy.Target) bool { return t.ServiceDID == ownDID }

func asListed(s policy.Step) []policy.Target { return s.Targets }

// targets returns a target for each name. "here" is this relay.
func targets(names ...string) (all []policy.Target) {
	for _, name := range names {
		id := "did:web:" + name
		all = append(all, policy.Target{ServiceDID: id, ServiceID: id + "#relay", Weight: 1})
	}
	return all
}

func storeIn(id string, desired, required int, names ...string) policy.Step {
	return policy.Step{ID: id, Type: "Store", Targets: targets(names...), Placement: &policy.Placement{Desired: desired, Required: required, Selection: "Priority"}}
}

// drawAction draws a valid plan: its transitions lead to later steps only, and reach each of them.
func drawAction(t *rapid.T) policy.Action {
	names := []string{"here", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"}
	a := policy.Action{Type: "DeliveryPlan/v1", Entry: "0"}
	for i := range rapid.IntRange(1, 7).Draw(t, "steps") {
		named := rapid.SliceOfNDistinct(rapid.SampledFrom(names), 1, len(names), rapid.ID).Draw(t, "targets")
		s := policy.Step{ID: fmt.Sprint(i), Type: rapid.SampledFrom([]string{"Store", "Forward", "Archive"}).Draw(t, "type"), Targets: targets(named...)}
		if s.Type == "Store" {
			desired := rapid.IntRange(1, min(4, len(named))).Draw(t, "desired")
			s.Placement = &policy.Placement{Desired: desired, Required: rapid.IntRange(1, desired).Draw(t, "required")}
		}
		a.Steps = append(a.Steps, s)
		for from := range i {
			if from == i-1 || rapid.Bool().Draw(t, "linked") {
				trigger := rapid.SampledFrom([]string{"Success", "Failure", "Always"}).Draw(t, "trigger")
				a.Transitions = append(a.Transitions, policy.Transition{From: fmt.Sprint(from), To: s.ID, Trigger: trigger, Mode: "Fork"})
			}
		}
	}
	return a
}

func encoded(t rapid.TB, p *plan) []byte {
	text, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// reopened returns p as it is after a restart.
func reopened(t rapid.TB, p *plan) *plan {
	var again plan
	if err := json.Unmarshal(encoded(t, p), &again); err != nil {
		t.Fatal(err)
	}
	return &again
}

func TestEveryPlanEndsWithACopySomewhere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := rapid.SampledFrom([]reach{anywhere, copiesOnly, onlyHere}).Draw(t, "reach")
		p := newPlan(drawAction(t), rapid.IntRange(0, 4).Draw(t, "max replicas"), asListed, isHere, r)
		left, contacted := 200*time.Hour, map[service]bool{}
		p.advance()
		start := reopened(t, p)
		for range 200 {
			due := p.due(left)
			if again := reopened(t, p); !slices.Equal(again.due(left), due) {
				t.Fatalf("after a restart %v are due, want %v", again.due(left), due)
			}
			if len(due) == 0 {
				break
			}
			i := rapid.SampledFrom(due).Draw(t, "target")
			if to := p.Targets[i]; !to.here() {
				contacted[to.service] = true
			}
			before := reopened(t, p)
			left -= time.Hour
			switch rapid.SampledFrom([]string{"accept", "refuse", "doubt", "give up", "pass over", "put behind"}).Draw(t, "result") {
			case "accept":
				p.accept(i)
			case "refuse":
				p.refuse(i, longReason)
			case "doubt":
				p.markUnconfirmed(i, longReason)
			case "put behind":
				p.lowerPriority(i)
				p.recordWait(i, 1e6*time.Second)
				fallthrough
			case "pass over":
				if p.standby(i) >= 0 {
					p.useStandby(i, longReason)
					break
				}
				fallthrough
			default:
				p.Targets[i].WaitedSeconds = 1e6
				p.giveUp(i, longReason)
			}
			if growth := len(encoded(t, p)) - len(encoded(t, start)); growth > storage.NoteGrowth {
				t.Fatalf("the plan has grown by %d bytes", growth)
			}
			checkStepsRunOnce(t, before, p)
			checkTransitions(t, p)
			if p.AllRoutesFailed { // nothing else can happen to the message
				if longer := len(job{Failure: p.failureReasons()}.encode()) - len(job{Plan: start}.encode()); longer > 0 && p.relays() > 0 {
					t.Fatalf("the note of the returned envelope is %d bytes longer than the plan", longer)
				}
				p.accept(p.find(mailboxHere))
			}
		}
		onlyLate := !slices.ContainsFunc(p.due(left), func(i int) bool { return p.Targets[i].State != timedOut })
		if !onlyLate || !p.arrived() {
			t.Errorf("after 200 results: %+v", p)
		}
		if got := p.countRelays(accepted, unconfirmed); got > p.relays() || got > 4 {
			t.Errorf("%d relays have the message, charged for %d", got, p.relays())
		}
		for to := range contacted {
			if r == onlyHere || r == copiesOnly && to.Type == policy.Forward {
				t.Errorf("%+v is beyond the reach %d", to, r)
			}
		}
	})
}

var longReason = strings.Repeat("x", maxReasonBytes)

// checkStepsRunOnce checks that no step went back to an earlier state.
func checkStepsRunOnce(t *rapid.T, before, after *plan) {
	for i, s := range before.Steps {
		ended := s.State == succeeded || s.State == failed
		if now := after.Steps[i].State; ended && now != s.State || s.State == running && now == notReached {
			t.Fatalf("step %d went from %q to %q", i, s.State, now)
		}
	}
}

// checkTransitions checks that the steps that were reached are the first one and those to which a
// transition leads that applies.
func checkTransitions(t *rapid.T, p *plan) {
	want := map[int]bool{0: true}
	for _, s := range p.Steps {
		for _, next := range s.Next {
			if next.Trigger == "Always" && (s.State == succeeded || s.State == failed) ||
				next.Trigger == "Success" && s.State == succeeded || next.Trigger == "Failure" && s.State == failed {
				want[next.To] = true
			}
		}
	}
	for i, s := range p.Steps {
		if (s.State != notReached) != want[i] {
			t.Fatalf("step %d is %q; reached = %t, want %t", i, s.State, s.State != notReached, want[i])
		}
	}
}

// dueNames returns the hosts of the targets that are due.
func dueNames(p *plan, left time.Duration) (names []string) {
	for _, i := range p.due(left) {
		if p.Targets[i].here() {
			names = append(names, "here")
			continue
		}
		names = append(names, p.Targets[i].DID[len("did:web:"):])
	}
	return names
}

func TestPlanTriesItsTargets(t *testing.T) {
	link := func(from, to, trigger string) policy.Transition {
		return policy.Transition{From: from, To: to, Trigger: trigger, Mode: "Next"}
	}
	forward := func(id string, names ...string) policy.Step {
		return policy.Step{ID: id, Type: "Forward", Targets: targets(names...)}
	}
	archive := policy.Step{ID: "k", Type: "Archive", Targets: targets("b")}
	sixteen := strings.Split("abcdefghijklmnop", "")
	refusals := func(names []string) (events []string) {
		for _, name := range names {
			events = append(events, "["+name+"] refuse")
		}
		return events
	}
	for _, tt := range []struct {
		name   string
		action policy.Action
		events []string // the targets that are due, and what happens to the first of them
		want   string   // due at the end
	}{
		{"a copy that is missing is tried on and on", policy.Action{Entry: "s", Steps: []policy.Step{storeIn("s", 2, 1, "here", "a")}},
			[]string{"[here a] accept", "[a] give up", "[a] give up", "[a] accept"}, "[]"},
		{"another target replaces one that is late", policy.Action{Entry: "s", Steps: []policy.Step{storeIn("s", 2, 1, "here", "a", "b")}},
			[]string{"[here a] accept", "[a] give up", "[b] refuse", "[a] accept"}, "[]"},
		{"late targets take turns", policy.Action{Entry: "s", Steps: []policy.Step{storeIn("s", 2, 1, "here", "a", "b")}},
			[]string{"[here a] accept", "[a] give up", "[b] give up", "[b] give up", "[a] give up", "[b] accept"}, "[]"},
		{"a forward has one copy", policy.Action{Entry: "f", Steps: []policy.Step{forward("f", "a", "b", "c")}},
			[]string{"[a] refuse", "[b] give up", "[c] accept"}, "[]"},
		{"the mailbox here is the last resort", policy.Action{Entry: "f", Steps: []policy.Step{forward("f", "a")}},
			[]string{"[a] refuse", "[here] give up", "[here a] accept"}, "[]"},
		{"failure leads to another step", policy.Action{Entry: "f", Steps: []policy.Step{forward("f", "a"), storeIn("s", 1, 1, "here"), forward("x", "b")},
			Transitions: []policy.Transition{link("f", "s", "Failure"), link("f", "x", "Success")}},
			[]string{"[a] give up", "[here] accept"}, "[]"},
		{"two steps with one target send once", policy.Action{Entry: "f", Steps: []policy.Step{forward("f", "a"), storeIn("s", 1, 1, "a")},
			Transitions: []policy.Transition{link("f", "s", "Always")}},
			[]string{"[a] accept"}, "[]"},
		{"failover goes through all targets", policy.Action{Entry: "f", Steps: []policy.Step{forward("f", sixteen...)}},
			append(refusals(sixteen[:15]), "[p] accept"), "[]"},
		{"the fifth relay does not get the message", policy.Action{Entry: "s", Steps: []policy.Step{storeIn("s", 4, 4, "a", "b", "c", "d"), forward("f", "e")},
			Transitions: []policy.Transition{link("s", "f", "Always")}},
			[]string{"[a b c d] accept", "[b c d] accept", "[c d] accept", "[d] accept"}, "[]"},
		{"a relay that may have the message counts", policy.Action{Entry: "f", Steps: []policy.Step{forward("f", sixteen...)}},
			[]string{"[a] doubt", "[b] doubt", "[c] doubt", "[d] doubt", "[here] accept"}, "[]"},
		{"a step waits for a vacancy", policy.Action{Entry: "h", Steps: []policy.Step{storeIn("h", 1, 1, "here"), storeIn("s", 4, 1, "a", "b", "c", "d"), forward("f", "e")},
			Transitions: []policy.Transition{link("h", "s", "Always"), link("h", "f", "Always")}},
			[]string{"[here] accept", "[a b c d] refuse"}, "[b c d e]"},
		{"an archive does not replace a forward", policy.Action{Entry: "f", Steps: []policy.Step{forward("f", "a"), archive},
			Transitions: []policy.Transition{link("f", "k", "Failure")}},
			[]string{"[a] refuse", "[b] accept"}, "[here]"},
		{"an archive is enough if the plan wants no more", policy.Action{Entry: "k", Steps: []policy.Step{archive}},
			[]string{"[b] accept"}, "[]"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := newPlan(tt.action, 0, asListed, isHere, anywhere)
			left := 200 * rotationTime
			p.advance()
			for _, event := range tt.events {
				due := fmt.Sprint(dueNames(p, left))
				first := p.due(left)[0]
				left -= rotationTime
				switch event {
				case due + " accept":
					p.accept(first)
				case due + " refuse":
					p.refuse(first, "no")
				case due + " doubt":
					p.markUnconfirmed(first, "perhaps")
				case due + " give up":
					p.giveUp(first, "silent")
				default:
					t.Fatalf("%s are due, want %s", due, event)
				}
			}
			if due := fmt.Sprint(dueNames(p, left)); due != tt.want {
				t.Errorf("%s are due at the end, want %s", due, tt.want)
			}
		})
	}
}

func FuzzDamagedNotes(f *testing.F) {
	const target = `"targets":[{"did":"did:web:a","id":"did:web:a#relay","type":"Forward","state":"t"}]`
	for _, note := range []string{
		`{"to":"did:web:ann","plan":{"steps":[{"state":"r","targets":[0],"desired":1,"required":1}],` + target + `}}`,
		`{"to":"did:web:ann","plan":{"steps":[{"state":"r","targets":[1],"desired":1,"required":1}],` + target + `}}`,
		`{"to":"did:web:ann","plan":{"steps":[{"state":"r","targets":[-1]}],` + target + `}}`,
		`{"to":"did:web:ann","plan":{"steps":[{"state":"r","targets":[],"next":[{"trigger":"Always","to":7}]}],"targets":[]}}`,
		`{"to":"did:web:ann","failure":"the endpoint answered 403"}`, `{"plan":{"returned":true}}`, `{`, ``,
	} {
		f.Add([]byte(note))
	}
	f.Fuzz(func(_ *testing.T, note []byte) {
		j, err := parseJob(note)
		if err != nil {
			return
		}
		for _, i := range j.due(time.Hour) { // must not panic
			j.Plan.refuse(i, "no")
			j.settlement()
		}
	})
}
