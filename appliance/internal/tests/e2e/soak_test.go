//go:build long

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// soak is a relay on a small disk and a board without a clock chip, with everything that uses it.
type soak struct {
	boardRelay
	home  *homeComputer
	far   *relay // gets the mail of traveller
	hook  string // path of its URL
	seed  uint64
	rnd   *rand.Rand // only for the test's own goroutine
	mount string
	logs  []string // of the last processes of the relay

	traveller wallet       // its policy sends its mail to far
	addressee payloadOwner // gets the OpenPayload messages
	parcels   *parcels     // of this round
	payloads  int          // OpenPayload envelopes that were delivered in all rounds
	*measurements

	mu       sync.Mutex          // guards the fields below
	travels  map[messageKey]bool // the acknowledged envelopes for traveller, and whether they have arrived
	webhooks []string            // numbers of the acknowledged webhooks
	backups  int
	rounds   int
}

// TestSoak puts a mixed load on a relay for minutes or hours, in rounds. In each round something bad happens.
// After each, everything that was acknowledged must be there.
//
// HOLDMAIL_E2E_SOAK is how long, such as 2h; the default is three minutes. RAPID_SEED repeats
// the events of another run.
func TestSoak(t *testing.T) {
	t.Parallel()
	length, err := time.ParseDuration(cmp.Or(os.Getenv("HOLDMAIL_E2E_SOAK"), "3m"))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the seed is %d", seed())
	s := newSoak(t, seed())
	events := s.events()
	for round := 0; round < len(events) || time.Since(s.started) < length; round++ {
		if round%len(events) == 0 {
			s.rnd.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
		}
		s.round(t, events[round%len(events)])
	}
	s.finish(t)
	s.report(t)
}

func newSoak(t *testing.T, seed uint64) *soak {
	t.Helper()
	ca := newCertificateAuthority(t)
	p := ca.issue(t, "localhost")
	s := &soak{seed: seed, rnd: rand.New(rand.NewPCG(seed, 0)), mount: mountExt4(t), traveller: newWallet(t), travels: map[messageKey]bool{}}
	s.far = newRelay(t, "HOLDMAIL_TLS_CERT="+p.Chain, "HOLDMAIL_TLS_KEY="+p.Key)
	s.far.overTLS(ca.pool(), "localhost")
	s.far.Env = append(s.far.Env, "HOLDMAIL_PUBLIC_URL=https://localhost:"+s.far.port())
	s.far.start(t)

	metrics := "127.0.0.1:" + porttest.Reserved(t)
	s.home = newHomeComputer(t, "SSL_CERT_FILE="+ca.File, atHome, "HOLDMAIL_ROUTE_TIMEOUT=2", "HOLDMAIL_DISK_FLOOR=0", "HOLDMAIL_METRICS="+metrics,
		withOpenPayload, "HOLDMAIL_OPENPAYLOAD_MAX_BYTES=16gb", // the disk is the limit
		"HOLDMAIL_TRUSTED_PROXIES=127.0.0.1", "ARCHON_DIDCOMM_MAX_CHALLENGES=10000000") // strangers must not use up all challenges
	r := s.home.relay
	r.Dir, r.Env = filepath.Join(s.mount, "data"), append(r.Env, "HOLDMAIL_PUBLIC_URL="+r.URL)
	s.boardRelay = boardRelay{&diskRelay{relay: r, ledger: newLedger()}, moveToBoard(t, r)}
	for range 6 {
		s.wallets = append(s.wallets, newWallet(t))
	}
	s.clock.set(t, time.Now(), true)
	r.start(t)
	r.setRules(t, s.traveller, ofDID(s.traveller), 1, rule("", plan(step("forward", "Forward", s.far))))
	s.addressee = withCacheAt(t, r)
	s.hook = s.home.addHook(t, "soak")
	s.home.start(t, s.hook)
	s.measurements = newMeasurements(time.Now(), filepath.Join(r.Dir, "holdmail.db"), "http://"+metrics+"/metrics")
	return s
}

// round runs the load while an event happens, and compares all mail with what the clients know.
func (s *soak) round(t *testing.T, e event) {
	t.Helper()
	s.rounds++
	s.logs = nil
	var steps atomic.Int64
	s.parcels = newParcels(s.addressee, func() int { return int(steps.Add(1)) })
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var clients sync.WaitGroup
	s.load(ctx, t, &clients)
	s.watch(t, time.Second)
	e.happen(t)
	s.watch(t, time.Second)
	stop()
	clients.Wait()
	s.ledger.audit(t, s.relay, s.wallets...)
	s.auditParcels(t)
	s.collectTravels(t)
	if t.Failed() {
		t.Fatalf("%v after the start, during %q\n%s\n%s", time.Since(s.started).Round(time.Second), e.name, strings.Join(s.logs, "\n"), s.relay.log)
	}
}

// auditParcels checks the OpenPayload messages of a round, and acknowledges the rest. One that comes back in a later
// round is unknown there, which fails the test.
func (s *soak) auditParcels(t *testing.T) {
	t.Helper()
	s.parcels.audit(t, s.relay, s.parcels.history.now())
	s.payloads += s.parcels.history.countAccepted()
	if cache := s.addressee.cache(s.relay); len(cache.ids(t)) > 0 {
		cache.acknowledgeAll(t)
	}
}

// watch measures the relay for a while.
func (s *soak) watch(t testing.TB, d time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(min(time.Second, time.Until(end))) {
		select {
		case <-s.relay.exited:
			t.Fatalf("the relay has ended by itself: %v\n%s", s.relay.cmd.ProcessState, s.relay.log)
		default:
		}
		s.sample(s.relay.cmd.Process.Pid)
	}
}

// finish waits until all mail and all webhooks have arrived, and checks the file.
func (s *soak) finish(t *testing.T) {
	t.Helper()
	s.home.drained(t)
	handled := map[string]int{}
	for _, h := range s.home.receiver.handled(t) {
		handled[h.Number]++
	}
	for _, number := range s.webhooks {
		if handled[number] == 0 {
			t.Errorf("webhook %s was acknowledged and has not arrived", number)
		}
		s.repeated += max(0, handled[number]-1)
	}
	s.awaitTravels(t)
	s.home.stop(t)
	s.relay.stop(t)
	checkPages(t, s.relay)
	checkRecount(t, s.relay)
}

// awaitTravels waits until each envelope for traveller has arrived.
func (s *soak) awaitTravels(t *testing.T) {
	t.Helper()
	countDown(t, 3*time.Minute, func() (int, string) {
		s.collectTravels(t)
		missing := 0
		for _, arrived := range s.travels {
			if !arrived {
				missing++
			}
		}
		return missing, fmt.Sprintf("%d of %d envelopes for another relay were acknowledged and are at neither\n%s", missing, len(s.travels), s.relay.log)
	})
}

// collectTravels removes the mail of traveller from both relays. It stays at the first while the second cannot be
// reached, and the way there may repeat an envelope.
func (s *soak) collectTravels(t *testing.T) {
	t.Helper()
	for _, r := range []*relay{s.relay, s.far} {
		mail, err := r.fetch(s.traveller)
		if err != nil {
			t.Fatalf("fetching: %v\n%s", err, r.log)
		}
		var ids []string
		for _, m := range mail {
			key := keyOf(s.traveller, m.Message)
			if s.travels[key] {
				s.repeated++
			}
			s.travels[key] = true
			ids = append(ids, m.ID)
		}
		if len(ids) == 0 {
			continue
		}
		if _, err := r.remove(s.traveller, ids...); err != nil {
			t.Fatalf("removing: %v\n%s", err, r.log)
		}
	}
}
