//go:build slow

package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"
)

// killedMessages is how many webhooks TestWebhooksSurviveKills sends. The last
// killedTrickle of them come slowly. The receiver holds the answer to one in
// killedHold.
func killedMessages() int { return sized(1000, 5000) }

const (
	killedTrickle = 250
	killedCalm    = 150 // of these, at most, come without kills
	killedHold    = 500
)

// closedTime is how long the receiver answers 404.
func closedTime() time.Duration { return sized(5*time.Second, time.Minute) }

// TestWebhooksSurviveKills sends webhooks while it kills the relay, pull and the
// receiver again and again: first a flood, which the relay queues, then a few at a
// time, whose senders get the receiver's answer. In the middle of the flood the
// receiver answers 404 for a while. Every webhook that was answered with a 2xx is
// handled. It is handled twice only if a process was killed after the work and before
// the record of it, and then with the same id.
func TestWebhooksSurviveKills(t *testing.T) {
	t.Parallel()
	h := newHomeComputer(t, "HOLDMAIL_HOOK_MAX_DELIVERIES=6000", "HOLDMAIL_HOOK_ADDRESS_DELIVERIES=6000", "HOLDMAIL_HOOK_ADDRESS_BYTES=33554432")
	h.relay.start(t)
	hooks := map[string]string{}
	for _, scheme := range schemes() {
		hooks[scheme] = h.addHook(t, scheme)
	}
	h.start(t, hooks["line"])

	k := &killer{home: h, victims: []*relay{h.relay}, rnd: rand.New(rand.NewPCG(seed(), 0)), held: map[string]bool{}}
	k.besiegeTwice(t, hooks)
	h.stop(t)
	h.relay.stop(t)
	checkRecount(t, h.relay)
}

// besiegeTwice sends a flood, and then a few webhooks at a time. It checks that all were handled.
func (k *killer) besiegeTwice(t *testing.T, hooks map[string]string) {
	t.Helper()
	to := task{To: k.home.relay.URL, Public: k.home.Public, Hooks: hooks, Hold: killedHold}
	flood, trickle := to, to
	flood.End, flood.Senders = killedMessages()-killedTrickle, 24
	trickle.First, trickle.End, trickle.Senders, trickle.Rest = flood.End, killedMessages(), 2, 60
	firstHalf, secondHalf := flood, flood
	firstHalf.End, secondHalf.First = flood.End/2, flood.End/2
	sent := k.besiege(t, firstHalf, 0)
	sent = append(sent, k.besiege(t, secondHalf, closedTime())...)
	// Kills may keep pull away for the whole trickle, so that begins without any, until a sender has a live answer.
	for calm := trickle; trickle.First < flood.End+killedCalm && !slices.ContainsFunc(sent, posted.live); trickle.First = calm.End {
		calm.First, calm.End = trickle.First, trickle.First+killedCalm/10
		sent = append(sent, startSending(t, calm).report(t, 10*time.Minute)...)
		k.drain(t, calm.End)
	}
	sent = append(sent, k.besiege(t, trickle, 0)...)
	audit(t, sent, k.home.receiver.handled(t), k)
}

// besiege sends the webhooks of a task and kills processes meanwhile. At first the receiver
// answers 404, for the time closed. It returns the results once all are delivered.
func (k *killer) besiege(t *testing.T, what task, closed time.Duration) []posted {
	t.Helper()
	if closed > 0 {
		k.home.receiver.close(t)
	}
	sending, opens := startSending(t, what), time.Now().Add(closed)
	// Kills could keep pull away for all of that time, so they begin once it has got a 404.
	eventually(t, 3*time.Minute, func() (bool, string) {
		return closed == 0 || k.home.receiver.refused(t) > 0, "the receiver has answered no request with 404\n" + k.home.log.String()
	})
	for !sending.ended() || time.Now().Before(opens) {
		if time.Now().After(opens) {
			k.home.receiver.open(t)
		}
		k.strike(t)
	}
	k.notNow = k.home.receiver.open(t)
	sent := sending.report(t, time.Minute)
	k.drain(t, what.End)
	return sent
}

// schemes are the ways to sign a webhook. The senders use them in turn.
func schemes() []string { return []string{"standard", "github", "stripe", "twilio", "slack", "line"} }

// killer kills relays, pull and the receiver.
type killer struct {
	home                  *homeComputer
	victims               []*relay // behind the URL of home.relay
	rnd                   *rand.Rand
	held                  map[string]bool // deliveries whose first answer the receiver held, by id
	relays, pulls, others int             // number of kills of the relay, of pull and of the receiver
	notNow                int64           // number of requests that the receiver answered with 404
}

// strike kills one of the three at a random time. If the receiver holds an answer,
// strike kills pull or the receiver at once: the work is done and not recorded.
func (k *killer) strike(t *testing.T) {
	t.Helper()
	for wait := time.After(time.Duration(k.rnd.Int64N(int64(1500 * time.Millisecond)))); ; {
		if k.release(t) {
			return
		}
		select {
		case <-wait:
			switch victim := k.rnd.IntN(3); {
			case victim == 0, k.relays == 0: // held answers make sure of the other two
				k.killRelay(t)
			case victim == 1:
				k.killPull(t)
			default:
				k.killReceiver(t)
			}
			return
		case <-time.After(20 * time.Millisecond): // look into the receiver's journal again
		}
	}
}

// release looks for a delivery whose answer the receiver holds. If there is one, it
// kills pull or the receiver.
func (k *killer) release(t *testing.T) bool {
	t.Helper()
	for _, got := range k.home.receiver.handled(t) {
		if !got.Held || k.held[got.ID] {
			continue
		}
		k.held[got.ID] = true
		if len(k.held)%2 == 0 {
			k.killReceiver(t)
		} else {
			k.killPull(t)
		}
		return true
	}
	return false
}

func (k *killer) killRelay(t *testing.T) {
	t.Helper()
	victim := k.victims[k.rnd.IntN(len(k.victims))]
	victim.kill(t)
	victim.start(t)
	k.relays++
}

func (k *killer) killPull(t *testing.T) {
	t.Helper()
	k.home.kill(t)
	k.home.spawn(t)
	k.pulls++
}

func (k *killer) killReceiver(t *testing.T) {
	t.Helper()
	k.home.receiver.kill(t)
	k.home.receiver.start(t)
	k.others++
}

// drain waits until the relay has no deliveries, and the receiver has answered the first messages. A message that it
// has held waits at home for its second try, when the relay has it no more.
func (k *killer) drain(t *testing.T, messages int) {
	t.Helper()
	countDown(t, 3*time.Minute, func() (int, string) {
		depth, tried, answered := k.home.depth(t), map[string]bool{}, map[string]bool{}
		for _, got := range k.home.receiver.handled(t) {
			if !got.Held || tried[got.ID] {
				answered[got.Number] = true
			}
			tried[got.ID] = true
		}
		k.release(t)
		return depth + max(0, messages-len(answered)),
			fmt.Sprintf("%d deliveries wait at the relay, and %d of %d messages were answered\n%s", depth, len(answered), messages, k.home.log)
	})
}

// audit compares the webhooks that were sent with those that were handled.
func audit(t *testing.T, sent []posted, got []handled, k *killer) {
	t.Helper()
	seen := map[string]int{}            // by delivery id
	ids := map[string]map[string]bool{} // by message number
	unmarked := 0
	for _, g := range got {
		if seen[g.ID] > 0 && g.Repeat == "" {
			unmarked++
		}
		seen[g.ID]++
		if ids[g.Number] == nil {
			ids[g.Number] = map[string]bool{}
		}
		ids[g.Number][g.ID] = true
		if !g.Trusted {
			t.Errorf("message %s: the signature by %s does not hold", g.Number, g.Scheme)
		}
	}
	if unmarked > k.others*len(schemes()) {
		t.Errorf("%d were handled again without a mark, want that only for a try that a kill of the receiver has failed", unmarked)
	}
	live, lost, cut := 0, 0, 0
	for _, p := range sent {
		if p.live() {
			live++
		}
		if p.Cut > 0 {
			cut++
		}
		switch of := ids[strconv.Itoa(p.Number)]; {
		case len(of) == 0:
			lost++
			t.Errorf("message %d by %s was answered %d and never handled", p.Number, p.Scheme, p.Status)
		case len(of) > 1:
			t.Errorf("message %d by %s, sent again %d times, was handled as %d deliveries", p.Number, p.Scheme, p.Cut, len(of))
		}
	}
	duplicates := len(got) - len(seen)
	t.Logf("sent %d (%d more than once), answered live %d, queued %d, delivered %d, duplicates %d, lost %d, answered 404 %d times; killed the relay %d times, pull %d, the receiver %d",
		len(sent), cut, live, len(sent)-live, len(seen), duplicates, lost, k.notNow, k.relays, k.pulls, k.others)
	if len(sent) != killedMessages() || len(seen) != killedMessages() {
		t.Errorf("%d sent, %d delivered, want %d", len(sent), len(seen), killedMessages())
	}
	// Each hook has one delivery at a time with the receiver.
	if len(k.held) != killedMessages()/killedHold || duplicates < len(k.held) || duplicates > (k.pulls+k.others)*len(schemes()) {
		t.Errorf("%d were held; %d handled again, want one for each of these, and no more than one for each hook and kill of pull or the receiver", len(k.held), duplicates)
	}
	if k.notNow == 0 || live == 0 || live == len(sent) || k.relays == 0 || k.pulls == 0 || k.others == 0 {
		t.Error("too little happened to prove anything: want all three killed, answers of 404, and answers that were live and that were not")
	}
}

// The kernel ends a write at the edge of a page if the process is killed.
func TestTheReceiverDropsALineThatAKillCutOff(t *testing.T) {
	t.Parallel()
	r := startReceiver(t)
	r.kill(t)
	if err := os.WriteFile(r.journal, []byte(`{"id":"wholé"}`+"\n"+`{"id":"cut","url":"/a`), 0o600); err != nil {
		t.Fatal(err)
	}
	r.start(t)
	answer, err := http.Get(r.URL + "/next")
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	if got := r.handled(t); len(got) != 2 || got[0].ID != "wholé" || got[1].URL != "/next" {
		t.Errorf("the journal has %+v, want the whole entry and the new one", got)
	}
}
