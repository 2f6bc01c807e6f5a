package model

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const foreignHost = "f.example.org"

var aliases = []string{"first", "second"}

// message is what a sender has sent: one envelope, or the chunks of a set.
type message struct {
	name    string
	bodies  []string
	payload bool
	alias   string  // "" if it names DIDs
	to      []*user // whom its sender means
	origin  string  // host
	owed    []*user // for whom the origin has accepted it
	planned bool    // all these had a plan there
}

// codeAfter returns the code of OpenPayload for a chunk that is not the last, or "".
func (m *message) codeAfter(body string) string {
	if body != m.bodies[len(m.bodies)-1] {
		return "staged"
	}
	return ""
}

// finding is an envelope that a user has got.
type finding struct {
	body    string
	user    *user
	archive bool
}

// world is three relays, a foreign one, their users, and all that has happened to the mail.
type world struct {
	*testing.T
	*network
	random   *rand.Rand
	relays   []*node
	foreign  *foreign
	wallets  []*user                     // of DIDComm
	payloads []*user                     // of OpenPayload
	aliases  map[string]map[string]*user // by host
	history  []string

	mu       sync.Mutex // guards the rest
	messages []*message
	findings map[finding]bool
}

// emptyWorld returns a world without relays.
func emptyWorld(t *testing.T, seed uint64) *world {
	return &world{
		T: t, random: rand.New(rand.NewPCG(seed, 0)), network: &network{hosts: map[string]http.Handler{}, links: map[string]link{}},
		wallets: []*user{newUser("ann", false), newUser("bob", false)}, payloads: []*user{newUser("eve", true), newUser("max", true)},
		aliases: map[string]map[string]*user{}, findings: map[finding]bool{},
	}
}

// newWorld returns a world in which no message expires, and a mailbox or a cache is full after a few.
func newWorld(t *testing.T, seed uint64) *world {
	w := emptyWorld(t, seed)
	for _, host := range w.allHosts() {
		w.aliases[host] = map[string]*user{}
		for i, j := range w.random.Perm(len(aliases)) {
			w.aliases[host][aliases[i]] = w.payloads[j]
		}
	}
	for _, host := range w.allHosts()[:3] {
		r := newRelay(w, host, limits{ttl: 30 * 24 * time.Hour, mailbox: 3, all: 1e4, box: 40 << 10})
		w.relays, w.hosts[host] = append(w.relays, r), r
		for _, alias := range aliases {
			cache := pick(w, host, host, pick(w, w.allHosts()...)) // somebody who has moved has only one elsewhere
			w.aliases[host][alias].register(r, alias, cache)
			w.note("%s is %v at %s, with a cache at %s", alias, w.aliases[host][alias], host, cache)
		}
	}
	w.foreign = &foreign{
		world: w, refuses: pick(w, append(w.users(), nil)...), aliases: w.aliases[foreignHost],
		sendsBack: w.chance(2), after: pick(w, 0, time.Second, time.Hour),
	}
	w.hosts[foreignHost] = w.foreign
	w.note("the foreign relay refuses %v, sends back: %t, after %v", w.foreign.refuses, w.foreign.sendsBack, w.foreign.after)
	return w
}

func (*world) allHosts() []string {
	return []string{"a.example.org", "b.example.org", "c.example.org", foreignHost}
}

func (w *world) users() []*user { return slices.Concat(w.wallets, w.payloads) }

func pick[T any](w *world, all ...T) T { return all[w.random.IntN(len(all))] }

// chance reports true once in n calls.
func (w *world) chance(n int) bool { return w.random.IntN(n) == 0 }

func (w *world) must(err error) {
	if w.Helper(); err != nil {
		w.Fatal(err)
	}
}

// note adds a line to the history, which a failed test prints.
func (w *world) note(format string, values ...any) {
	w.history = append(w.history, time.Now().Format("Jan 2 15:04:05 ")+fmt.Sprintf(format, values...))
}

func (w *world) messageOf(body string) *message {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.messages[slices.IndexFunc(w.messages, func(m *message) bool { return slices.Contains(m.bodies, body) })]
}

// found records that a user has got an envelope at a host.
func (w *world) found(body string, u *user, host string, archive bool) {
	if m := w.messageOf(body); !slices.Contains(m.to, u) {
		w.Errorf("misdelivered: %v has got %s at %s, which is for %v", u, m.name, host, m.to)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.findings[finding{body, u, archive}] = true
}

func (w *world) has(f finding) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.findings[f]
}

func (w *world) printHistory() {
	if w.Failed() {
		w.Log("\n" + strings.Join(w.history, "\n"))
	}
}
