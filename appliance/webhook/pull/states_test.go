package pull_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/history"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// stateTable has the next states in docs/dev/home.md, by row and column.
type stateTable map[journal.State]map[string][]journal.State

func readStateTable(t *testing.T) stateTable {
	text, err := os.ReadFile("../../../docs/dev/home.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## The states of an event\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows, quoted := regexp.MustCompile(`(?m)^\| .*`).FindAllString(section, -1), regexp.MustCompile("`(\\w+)`")
	table, columns := stateTable{}, strings.Split(rows[0], "|")
	for _, row := range rows[1:] {
		cells, next := strings.Split(row, "|"), map[string][]journal.State{}
		for i, cell := range cells {
			for _, state := range quoted.FindAllStringSubmatch(cell, -1) {
				column := strings.TrimSpace(columns[i])
				next[column] = append(next[column], journal.State(state[1]))
			}
		}
		table[journal.State(strings.TrimSpace(cells[1]))] = next
	}
	return table
}

// story is a history of two events at one or two targets, of which the first may change. The id of a delivery begins with
// the letter of its event.
type story struct {
	*home
	table  stateTable
	random *rand.Rand
	sender string // "" sends no ids

	moves    []string // the names that the first target has yet to get
	unmarked bool     // after a move or --to, the ledger may have an event without a mark for a target
	to       string   // the --to of the present step

	before, log []journal.Entry    // before and after the last step, with the targets in the hook's order
	elsewhere   map[string]int     // counts the deliveries of each event that wait for otherProgram
	doneThere   map[string]bool    // has the events that otherProgram has accepted
	accepted    [2]map[string]bool // has the events that each target has ever accepted
	reruns      [2]map[string]bool // has the deliveries that were replayed at each target after that
}

const secondTarget, otherProgram = "http://b", "http://other"

func TestRandomHistoriesFollowTheTable(t *testing.T) {
	seed, _ := strconv.ParseUint(os.Getenv("RAPID_SEED"), 10, 64)
	table, seeds := readStateTable(t), rand.New(rand.NewPCG(seed, 0))
	for _, hook := range []string{"stripe", "stripe verify=stripe", "github", "github verify=github", ""} {
		for _, order := range []string{"", " order=strict", " order=latest"} {
			random := rand.New(rand.NewPCG(seeds.Uint64(), 0))
			t.Run(hook+order, func(t *testing.T) {
				t.Parallel()
				sender, options, _ := strings.Cut(hook+order, " ")
				for _, single := range []bool{false, true} {
					s := story{home: newHome(t), table: table, random: random, sender: sender}
					s.accepted, s.reruns = [2]map[string]bool{{}, {}}, [2]map[string]bool{{}, {}}
					s.now, s.moves = time.Now().Truncate(time.Second), []string{"http://c", "http://d"}
					s.setOptions(options + " to=http://a to=" + secondTarget)
					if single {
						s.hooks[0].To, s.moves[0] = s.hooks[0].To[:1], ""
					}
					steps := []func(){
						s.send, s.send, s.send, s.send, s.result, s.result, s.result, s.result, s.drop,
						s.replayAll, s.replayByID, s.replayByID, s.replayElsewhere, s.move, s.age,
					}
					s.send()
					for range 25 {
						steps[random.IntN(len(steps))]()
					}
					s.removeOldest()
				}
			})
		}
	}
}

func (s *story) event(e journal.Entry) string {
	if s.sender == "" {
		return e.ID
	}
	return e.ID[:1]
}

// deliveries returns the indexes of the deliveries of an event that have one of the states at a target.
func (s *story) deliveries(log []journal.Entry, of journal.Entry, target int, states ...journal.State) (found []int) {
	for i, e := range log {
		if s.event(e) == s.event(of) && slices.Contains(states, e.Targets[target].State) {
			found = append(found, i)
		}
	}
	return found
}

// step does something, and checks each delivery against a column of the table. only is the number of the one delivery that may
// change, or 0.
func (s *story) step(column string, only uint64, do func(*pull.Pull, *history.Log) error) {
	s.now = s.now.Add(time.Second)
	p, j := s.newPull(s.handler)
	defer j.Close()
	if err := do(p, &history.Log{Journal: j, Change: history.ChangeClosed(j), Hooks: p.Hooks}); err != nil {
		s.Fatal(err)
	}
	s.before, s.log, s.elsewhere = s.log, nil, map[string]int{}
	s.doneThere = map[string]bool{}
	var states []string
	for e, err := range j.Oldest() {
		if err != nil {
			s.Fatal(err)
		}
		for _, t := range e.Targets {
			states = append(states, fmt.Sprintf("%s@%s:%s", e.ID, strings.TrimPrefix(t.To, "http://"), t.State))
			if t.To == otherProgram && t.State == journal.Waiting {
				s.elsewhere[s.event(e)]++
			}
			if t.To == otherProgram && t.State == journal.Accepted {
				s.doneThere[s.event(e)] = true
			}
		}
		s.log = append(s.log, inHookOrder(e))
	}
	s.Log(column, states)
	for i, e := range s.before {
		for at, was := range e.Targets {
			got, from := s.log[i].Targets[at].State, was.State
			if s.takesOver(e, at) {
				from = journal.Waiting
			}
			want := s.table[from][column]
			isMeant := (only == 0 || only == e.Number) && (s.to == "" || s.to == was.To)
			if want == nil || !isMeant {
				want = []journal.State{from}
			}
			if s.yieldsToReplay(column, only, e, was) {
				want = []journal.State{journal.Repeat}
			}
			if s.hooks[0].Order == "latest" {
				want = slices.Concat(want, s.table[from]["newer event"])
			}
			if column == "age" && was.Chosen {
				want = []journal.State{from, journal.Superseded}
			}
			if !slices.Contains(want, got) {
				s.Fatalf("%s is %s at %s, want one of %v", e.ID, got, was.To, want)
			}
			if got == journal.Waiting && s.accepted[at][s.event(e)] {
				s.reruns[at][e.ID] = true
			}
			s.accepted[at][s.event(e)] = s.accepted[at][s.event(e)] || got == journal.Accepted
			if len(s.deliveries(s.log, e, at, journal.Waiting)) > 1 {
				s.Fatalf("%s waits more than once for %s", s.event(e), was.To)
			}
		}
	}
	s.checkOwed(j)
}

// yieldsToReplay reports whether another delivery of a failure's event has just been replayed by its id to that target.
func (s *story) yieldsToReplay(column string, replayed uint64, e journal.Entry, t journal.Target) bool {
	if column != "replay by id" || e.Number == replayed || s.event(e) != s.event(s.before[replayed-1]) {
		return false
	}
	return t.Failed() && slices.Contains([]string{"", t.To}, s.to)
}

// inHookOrder returns a delivery with only the targets of its hook, in their order.
func inHookOrder(e journal.Entry) journal.Entry {
	ordered := make([]journal.Target, 1)
	for _, t := range e.Targets {
		if t.To == secondTarget {
			ordered = append(ordered, t)
		} else if !t.Extra {
			ordered[0] = t // a later name replaces an earlier one
		}
	}
	e.Targets = ordered
	return e
}

// isOwed reports whether a delivery has failed at a target, and no other delivery makes up for that.
func (s *story) isOwed(log []journal.Entry, e journal.Entry, at int) bool {
	return e.Targets[at].Failed() && !slices.ContainsFunc(log, func(other journal.Entry) bool { return s.makesUp(other, e, at) })
}

// makesUp reports whether a delivery makes up for the failure of e at a target.
func (s *story) makesUp(delivery, e journal.Entry, at int) bool {
	t, other := e.Targets[at], delivery.Targets[at]
	switch isRerun := s.reruns[at][e.ID] || t.Known; {
	case s.event(delivery) != s.event(e):
		return false
	case other.State == journal.Waiting:
		return true
	case isRerun:
		return other.State == journal.Accepted && other.LastTry.After(t.LastTry)
	default:
		return other.State == journal.Accepted || s.reruns[at][delivery.ID] || other.Known
	}
}

// checkOwed compares the failures that doctor gets with those that are owed, and checks the delivery that makes up for each other one.
func (s *story) checkOwed(j *journal.Journal) {
	for _, shown := range s.listOwed(j) {
		e := s.log[shown.Number-1]
		for at, t := range inHookOrder(shown).Targets {
			if got, want := t.Failed(), s.isOwed(s.log, e, at); got != want {
				s.Fatalf("%s is reported at %s: %v, want %v", e.ID, t.To, got, want)
			}
			if want := e.Targets[at].Failed() && !t.Failed(); want != (t.MadeUpBy != 0) {
				s.Fatalf("%s has MadeUpBy %d at %s, want a number: %v", e.ID, t.MadeUpBy, t.To, want)
			}
			if t.MadeUpBy != 0 && !s.makesUp(s.log[t.MadeUpBy-1], e, at) {
				s.Fatalf("delivery %d does not make up for %s at %s", t.MadeUpBy, e.ID, t.To)
			}
		}
	}
}

// removeOldest lets the deliveries leave the log one by one, which must make no failure owed.
func (s *story) removeOldest() {
	s.useJournal(func(j *journal.Journal) error {
		for _, oldest := range s.log {
			if err := s.remove(j, oldest.Number); err != nil {
				return err
			}
			for _, shown := range s.listOwed(j) {
				for at, t := range inHookOrder(shown).Targets {
					if t.Failed() && !s.isOwed(s.log, s.log[shown.Number-1], at) {
						s.Fatalf("%s is owed at %s once %s has left the log", shown.ID, t.To, oldest.ID)
					}
				}
			}
		}
		return nil
	})
}

// takesOver reports whether a withheld resend has just taken the place of a delivery that has failed.
func (s *story) takesOver(resend journal.Entry, at int) bool {
	return resend.Targets[at].State == journal.Repeat && slices.ContainsFunc(s.deliveries(s.log, resend, at, journal.Refused, journal.SetAside, journal.Superseded), func(i int) bool {
		return s.before[i].Targets[at].Retry == resend.ID && s.log[i].Targets[at].Retry == ""
	})
}

// runWith starts pull, and tries what waits. The targets answer with these statuses.
func (s *story) runWith(column string, statuses ...int) {
	s.step(column, 0, func(p *pull.Pull, _ *history.Log) error {
		p.Once = true
		p.Targets = func(to string) (pull.Handler, error) {
			answer := webhook.Response{Status: statuses[max(0, slices.Index(s.hooks[0].To, to))]}
			if to == otherProgram {
				answer.Status = 200
			}
			return &handler{answer: func(pull.Delivery) (webhook.Response, error) { return answer, nil }}, nil
		}
		return p.Run(s.Context())
	})
}

func (s *story) restart() { s.runWith("restart", 500, 500) }

func (s *story) send() {
	event, request := []string{"a", "a", "b"}[s.random.IntN(3)], post("ring")
	if s.sender != "" {
		request = eventOf(s.sender, event, s.now)
	}
	s.relay.add(s.seal(fmt.Sprint(event, len(s.log)+1), s.now, request))
	s.restart()
	resend := s.log[len(s.before)]
	for at, t := range resend.Targets {
		var want []journal.State
		for _, e := range s.before {
			if earlier := e.Targets[at]; s.event(e) == s.event(resend) {
				want = append(want, s.table[earlier.State]["resend"]...)
				if earlier.Known { // it was withheld before its replay
					want = append(want, journal.Repeat)
				}
			}
		}
		if want != nil && s.unmarked { // such a target has had what any other has had
			want = append(want, journal.Repeat, journal.Waiting)
		}
		if s.accepted[at][s.event(resend)] || s.deliveries(s.before, resend, at, journal.Waiting) != nil {
			want = []journal.State{journal.Repeat}
		} else if want == nil {
			want = []journal.State{journal.Waiting}
		}
		if !slices.Contains(want, t.State) {
			s.Fatalf("%s is %s at %s, want one of %v", resend.ID, t.State, t.To, want)
		}
	}
}

func (s *story) result() {
	status := func() int { return []int{200, 400, 400, 400, 301, 500}[s.random.IntN(6)] }
	s.runWith("result", status(), status())
}

func (s *story) age() {
	s.now, s.hooks[0].MaxAge = s.now.Add(time.Hour), time.Minute
	s.runWith("age", 500, 500)
	s.hooks[0].MaxAge = 0
}

func (s *story) drop() {
	e := s.log[s.random.IntN(len(s.log))]
	s.step("drop", e.Number, func(_ *pull.Pull, log *history.Log) error {
		_, err := log.Drop(s.Context(), []string{e.ID})
		return err
	})
	s.restart()
}

func (s *story) again(column string, only uint64, selection history.Selection, to string) {
	s.to, s.unmarked = to, s.unmarked || to != ""
	defer func() { s.to = "" }()
	s.step(column, only, func(_ *pull.Pull, log *history.Log) error {
		_, err := log.Again(s.Context(), selection, to)
		return err
	})
}

// move gives the first target another name. "" is the default target.
func (s *story) move() {
	if len(s.moves) == 0 {
		return
	}
	to := slices.Concat(s.moves[:1], s.hooks[0].To[min(1, len(s.hooks[0].To)):])
	s.hooks[0].To = slices.DeleteFunc(to, func(to string) bool { return to == "" })
	s.moves, s.unmarked = s.moves[1:], true
	s.restart()
}

func (s *story) replayByID() {
	e := s.log[s.random.IntN(len(s.log))]
	for at := range e.Targets {
		if s.deliveries(s.log, e, at, journal.Waiting) != nil { // the owner would want two runs
			return
		}
	}
	s.again("replay by id", e.Number, history.Selection{IDs: []string{e.ID}}, []string{"", secondTarget}[s.random.IntN(len(e.Targets))])
	s.restart()
}

// replayElsewhere replays the failures to another program, which must get each owed event once.
func (s *story) replayElsewhere() {
	done := s.doneThere
	s.again("replay --failed", 0, history.Selection{Failed: true}, otherProgram)
	for _, e := range s.before {
		for at := range e.Targets {
			most := map[bool]int{false: 1}[done[s.event(e)]]
			mustRun := most > 0 && s.isOwed(s.before, e, at)
			if got := s.elsewhere[s.event(e)]; got > most || (got == 0 && mustRun) {
				s.Fatalf("%d deliveries of %s wait for the other program, want %d", got, s.event(e), most)
			}
		}
	}
	s.restart()
}

func (s *story) replayAll() {
	failed, selected := s.random.IntN(3) > 0, []journal.State{journal.Refused, journal.SetAside}
	if failed {
		s.again("replay --failed", 0, history.Selection{Failed: true}, "")
	} else {
		s.again("replay --since", 0, history.Selection{Since: s.log[0].Received}, "")
		selected = append(selected, journal.Accepted)
	}
	for _, e := range s.log {
		for at, t := range e.Targets {
			want, candidates := s.deliveries(s.before, e, at, journal.Waiting), s.deliveries(s.before, e, at, selected...)
			if s.hooks[0].Order != "strict" {
				slices.Reverse(candidates)
			}
			candidates = slices.DeleteFunc(candidates, func(i int) bool { return failed && !s.isOwed(s.before, s.before[i], at) })
			if want == nil && len(candidates) > 0 {
				want = candidates[:1]
			}
			if got := s.deliveries(s.log, e, at, journal.Waiting); !slices.Equal(got, want) {
				s.Fatalf("the deliveries %v of %s wait for %s, want %v", got, s.event(e), t.To, want)
			}
		}
	}
	s.restart()
}
