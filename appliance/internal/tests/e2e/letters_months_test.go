//go:build long

package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// Three people write to each other for months. They do only what the docs and the commands tell them. The days pass for
// their outboxes; the relays keep the real time, so no mail expires there.
func TestMonthsOfLetters(t *testing.T) {
	t.Parallel()
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			m := newMonths(t, seed)
			for m.day = range 100 {
				m.playDay()
			}
			m.settle()
			m.check()
		})
	}
}

type months struct {
	t       *testing.T
	random  *rand.Rand
	day     int
	towns   []*town
	people  []*writer
	letters []*writtenLetter
	counts  map[string]int // of events
	diary   strings.Builder
}

// town is a relay, and the door through which all reach it.
type town struct {
	*relay
	door    *door
	openDay int // on which its fault ends
}

type writer struct {
	*penPal
	name      string
	town      *town // that has the mail
	addresses []did.ID
	towns     []*town // in the addresses
	said      strings.Builder
	lastRead  string // what it has said
	shown     strings.Builder
}

type writtenLetter struct {
	text     string
	from, to *writer
	id       string // in the outbox, if it was left there
}

func newMonths(t *testing.T, seed uint64) *months {
	m := &months{t: t, random: rand.New(rand.NewPCG(seed, 42)), counts: map[string]int{}}
	trusted := filepath.Join(t.TempDir(), "authority.pem")
	for range 2 {
		r := newRelay(t)
		d := newDoor(t, r.URL, httptest.NewTLSServer)
		writePEM(t, trusted, "CERTIFICATE", d.Certificate().Raw) // all doors have the same
		r.Env = append(r.Env, "HOLDMAIL_PUBLIC_URL="+d.URL, "HOLDMAIL_DELIVER_PRIVATE=127.0.0.1", "SSL_CERT_FILE="+trusted)
		r.start(t)
		m.towns = append(m.towns, &town{relay: r, door: d})
	}
	for i, name := range []string{"ann", "bob", "carl"} {
		at := m.towns[i%2]
		p := newPenPal(t, "SSL_CERT_FILE="+trusted).at(t, at.door.URL)
		m.people = append(m.people, &writer{penPal: p, name: name, town: at, addresses: []did.ID{p.DID}, towns: []*town{at}})
	}
	return m
}

func (m *months) note(event string, details ...string) {
	m.counts[event]++
	fmt.Fprintln(&m.diary, "day", m.day, event, strings.Join(details, " "))
}

func (m *months) playDay() {
	for _, at := range m.towns {
		m.weather(at)
	}
	w := m.people[m.random.IntN(len(m.people))]
	switch n := m.random.IntN(20); {
	case n < 11:
		m.write(w, false)
	case n < 14:
		m.write(w, true)
	case n < 16:
		m.move(w)
	}
	m.read(m.people[m.random.IntN(len(m.people))])
	for _, p := range m.people {
		p.age(m.t, 24*time.Hour)
	}
}

func (m *months) weather(at *town) {
	if m.day < at.openDay {
		return
	}
	at.door.set(doorOpen)
	switch m.random.IntN(24) {
	case 0, 1:
		at.door.set(doorOff)
		at.openDay = m.day + 1 + m.random.IntN(12)
		m.note("outage", at.door.URL)
	case 2, 3:
		at.door.set(doorMute)
		m.note("lost answers", at.door.URL)
	case 4:
		at.kill(m.t)
		at.start(m.t)
		m.note("crash", at.door.URL)
	}
}

// run runs a command for a person, who takes note of all that it prints.
func (m *months) run(w *writer, cmd *exec.Cmd) (stderr string, code int) {
	stdout, stderr, code := outcomeOf(m.t, cmd)
	w.shown.WriteString(stdout)
	w.said.WriteString(stderr)
	fmt.Fprintf(&m.diary, "  %s %.30q exits with %d: %s\n", w.name, cmd.Args[1:], code, stderr)
	if code != 0 && code != 75 {
		m.t.Fatalf("a command has failed:\n%s", &m.diary)
	}
	return stderr, code
}

// write sends a letter to any address that a friend has ever had. After a failure, the sender may repeat the command.
func (m *months) write(w *writer, interrupt bool) {
	to := m.people[(slices.Index(m.people, w)+1+m.random.IntN(2))%3]
	i := m.random.IntN(len(to.addresses))
	l := &writtenLetter{text: fmt.Sprintf("letter %d.", len(m.letters)), from: w, to: to}
	m.letters = append(m.letters, l)
	m.note("letter", l.text, w.name, to.name)
	send := []string{"send", string(to.addresses[i]), l.text, "--retry", "0"}
	if m.random.IntN(4) == 0 {
		send = append(send, "--anonymous")
	}
	before, at, code := w.letters(m.t), to.towns[i], 75
	if interrupt && doorState(at.door.state.Load()) == doorOpen {
		at.door.set([]doorState{doorStalls, doorBlocked}[m.random.IntN(2)])
		signal := []syscall.Signal{syscall.SIGINT, syscall.SIGKILL}[m.random.IntN(2)]
		w.said.WriteString(w.interrupted(m.t, at.door, signal, send...))
		at.door.set(doorOpen)
		m.note("interruption")
	} else {
		_, code = m.run(w, w.command(send...))
	}
	if code == 0 {
		return
	}
	for _, file := range w.letters(m.t) {
		if !slices.Contains(before, file) && filepath.Ext(file) == "" {
			l.id = filepath.Base(file)[:8]
		}
	}
	if m.random.IntN(2) == 0 {
		m.read(w) // which may deliver it
		m.run(w, w.command(send...))
		m.note("repeat")
	}
}

// move follows the recipe in docs/identity.md, or only replaces the identity.
func (m *months) move(w *writer) {
	for _, at := range m.towns {
		if doorState(at.door.state.Load()) != doorOpen {
			return
		}
	}
	if len(w.addresses) == 1 && w.town == w.towns[0] {
		w.town = m.towns[1-slices.Index(m.towns, w.town)]
		m.run(w, w.command("policy", "forward-to", w.town.door.URL))
		m.note("move", w.name)
		if m.random.IntN(2) == 0 {
			return
		}
	}
	w.at(m.t, w.town.door.URL, "--replace")
	w.addresses, w.towns = append(w.addresses, w.DID), append(w.towns, w.town)
	m.note("replacement", w.name)
}

var advisedRead = regexp.MustCompile(`(?m)holdmail (read --identity .*?)"?$`)

// read reads, and runs each further read that the command advises.
func (m *months) read(w *writer) {
	w.lastRead, _ = m.run(w, w.command("read"))
	for _, advice := range advisedRead.FindAllStringSubmatch(w.lastRead, -1) {
		m.run(w, w.command(strings.Fields(advice[1])...))
		m.note("advice", w.name)
	}
}

// isToldOf reports whether the sender has heard that the letter is given up.
func (l *writtenLetter) isToldOf() bool {
	return l.id != "" && regexp.MustCompile("the message "+l.id+" .* is given up").MatchString(l.from.said.String())
}

// isStillNamed reports whether the last read has reminded the sender of an interrupted letter, which only a repeat sends.
func (l *writtenLetter) isStillNamed() bool {
	return l.id != "" && regexp.MustCompile("the message "+l.id+" .* was interrupted").MatchString(l.from.lastRead)
}

func (l *writtenLetter) timesShown() int { return strings.Count(l.to.shown.String(), "| "+l.text) }

// settle ends all faults, and goes on for a week and until the relays have passed on what they hold.
func (m *months) settle() {
	for _, at := range m.towns {
		at.door.set(doorOpen)
	}
	for _, w := range m.people {
		m.read(w)
		w.age(m.t, 8*24*time.Hour)
	}
	eventually(m.t, 5*time.Minute, func() (bool, string) {
		for _, w := range m.people {
			m.read(w)
		}
		i := slices.IndexFunc(m.letters, func(l *writtenLetter) bool { return l.timesShown() == 0 && !l.isToldOf() && !l.isStillNamed() })
		if i < 0 {
			return true, ""
		}
		time.Sleep(time.Second) // spares the budget for reads
		return false, fmt.Sprintf("%q is neither shown nor reported:\n%s", m.letters[i].text, &m.diary)
	})
}

func (m *months) check() {
	for _, l := range m.letters {
		if l.timesShown() > 1 {
			m.t.Fatalf("%q is shown %d times:\n%s", l.text, l.timesShown(), &m.diary)
		}
		if l.isToldOf() {
			m.counts["given up"]++
		}
	}
	m.counts["sent later"] = strings.Count(m.diary.String(), "has been sent from the outbox")
	m.t.Log(m.counts)
	for _, event := range []string{"outage", "lost answers", "crash", "interruption", "repeat", "move", "replacement", "advice", "sent later", "given up"} {
		if m.counts[event] == 0 {
			m.t.Errorf("the story has no %q: choose another seed", event)
		}
	}
}
