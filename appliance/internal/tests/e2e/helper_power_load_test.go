//go:build slow

package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
)

// poweredRelay is a relay on a recorded disk, with everything that its clients know.
type poweredRelay struct {
	*relay
	disk     *faultdisk.Recorded
	history  *history
	settings []string
	token    string // of the home computer
	wallets  []wallet
	brief    wallet   // its mail expires after a second
	hooks    []string // ids, each for one webhook, so that its delivery can be recognised
	parcels  *parcels
	loads    int // so far; each has its own random numbers

	ruler     wallet   // changes its policy all the time
	traveller wallet   // its policy forwards all mail
	forwarded *history // of the mail of traveller; nil without that policy

	spent      []spentChallenge
	registered int    // when the owner of the parcels was in the directory
	backedUp   int    // when the first backup was complete
	restart    change // a start after which the relay compacts its file or replays its log, and when it had done that
	kills      []int  // when the relay was killed; the power is cut there too
}

// spentChallenge is a challenge that must not work after a power cut at or after a position.
type spentChallenge struct {
	text string
	at   int
}

// newPoweredRelay returns a relay that is not started yet. Its binary is at program.
func newPoweredRelay(t testing.TB, program string) *poweredRelay {
	t.Helper()
	p := &poweredRelay{disk: faultdisk.NewRecorded(t), brief: newWallet(t), ruler: newWallet(t), traveller: newWallet(t), backedUp: never}
	p.history = newHistory(p.disk.Now)
	owners := "*\n" + p.traveller.DID + "\n"
	for range 4 {
		w := newWallet(t)
		p.wallets = append(p.wallets, w)
		owners += w.DID + "\n"
	}
	list := filepath.Join(t.TempDir(), "owners")
	if err := os.WriteFile(list, []byte(owners), 0o600); err != nil {
		t.Fatal(err)
	}
	p.settings = []string{
		"HOLDMAIL_DISK_FLOOR=0", withOpenPayload, publicURL,
		"HOLDMAIL_MAILBOXES=" + list, "HOLDMAIL_OWNER_TTL=604800", "ARCHON_DIDCOMM_MESSAGE_TTL_MS=1000",
	}
	home := pairedHome(t, nil, p.settings...)
	p.settings = append(p.settings, home.relay.Env[len(home.relay.Env)-1]) // the setup code
	p.relay, p.token = home.relay, home.token(t)
	p.relay.Run, p.relay.Dir = []string{program}, filepath.Join(p.disk.Dir, "data")
	command(t, "mkdir", p.backups()) // this process must never wait for the disk that it serves
	return p
}

// live runs the relay under load until so many bytes were written to its disk. Halfway the relay
// restarts in order, with a challenge that is spent afterwards, and then compacts its file.
func (p *poweredRelay) live(t testing.TB, written int) {
	t.Helper()
	hasWritten := func(bytes int) func() (int, string) {
		return func() (int, string) {
			size := p.disk.Written()
			return bytes - size, fmt.Sprintf("%d bytes were written", size)
		}
	}
	p.begin(t)
	p.load(t, hasWritten(written/2))
	saved := challenge(t, p.relay)
	p.stop(t)
	command(t, "truncate", "--size", "+100M", filepath.Join(p.Dir, "holdmail.db")) // free space, as after a flood
	p.restart.sent = p.disk.Now()
	p.start(t)
	p.spend(t, saved)
	p.load(t, func() (int, string) {
		return 1 - strings.Count(p.log.String(), "returned the free space in the store"), "the file is not compacted"
	})
	p.restart.answered = p.disk.Now()
	p.load(t, hasWritten(written))
	p.kill(t)
}

// begin starts the relay for the first time, and registers the hooks and the owner of the parcels.
func (p *poweredRelay) begin(t testing.TB) {
	t.Helper()
	p.start(t)
	p.register(t, 2_000)
	p.parcels = newParcels(withCacheAt(t, p.relay), p.disk.Now)
	p.registered = p.disk.Now()
}

// spend fetches with a challenge.
func (p *poweredRelay) spend(t testing.TB, challenge string) {
	t.Helper()
	if _, err := p.fetchWith(p.wallets[0], challenge); err != nil {
		t.Fatalf("fetching: %v\n%s", err, p.log)
	}
	p.spent = append(p.spent, spentChallenge{challenge, p.disk.Now()})
}

// load uses the relay until no work is left.
func (p *poweredRelay) load(t testing.TB, work func() (left int, reason string)) {
	t.Helper()
	p.runClients(t, work, false,
		p.send, p.send, p.send, p.collect, p.sendBriefly, p.sendWebhook, p.collectWebhooks, p.backUp,
		p.sendParcel, p.sendParcel, p.collectParcels)
}

// runClients calls each client again and again until no work is left. With kill, it kills the relay during their last calls.
func (p *poweredRelay) runClients(t testing.TB, work func() (left int, reason string), kill bool, all ...func(*rand.Rand) error) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	p.loads++
	var clients sync.WaitGroup
	for n, client := range all {
		rnd := rand.New(rand.NewPCG(seed(), uint64(100*p.loads+n)))
		clients.Go(func() {
			for ctx.Err() == nil {
				err := client(rnd)
				if isCutOff := kill && ctx.Err() != nil; err != nil && !isCutOff {
					t.Errorf("under load: %v", err)
					return
				}
			}
		})
	}
	countDown(t, 5*time.Minute, func() (int, string) {
		left, reason := work()
		if t.Failed() {
			return 0, ""
		}
		return left, fmt.Sprintf("%s\n%s", reason, p.log)
	})
	stop()
	if kill {
		p.kill(t)
	}
	clients.Wait()
	if t.Failed() {
		t.Fatalf("%s", p.log)
	}
}

// send is like sendSmall, but one envelope in twenty has up to 60 KB more.
func (p *poweredRelay) send(rnd *rand.Rand) error {
	if rnd.IntN(20) == 0 {
		return p.sendWithMore(rnd, rnd.IntN(60_000))
	}
	return p.sendSmall(rnd)
}

// sendSmall deposits an envelope to one wallet or two.
func (p *poweredRelay) sendSmall(rnd *rand.Rand) error { return p.sendWithMore(rnd, 0) }

func (p *poweredRelay) sendWithMore(rnd *rand.Rand, moreBytes int) error {
	first, size := rnd.IntN(len(p.wallets)), 1_200+rnd.IntN(2_000)+moreBytes
	to := []wallet{p.wallets[first]}
	if rnd.IntN(4) == 0 {
		to = append(to, p.wallets[(first+1)%len(p.wallets)])
	}
	name := fmt.Sprintf("envelope %x", rnd.Uint64())
	body := envelope(size, name, to...)
	keys := make([]messageKey, len(to))
	for i, w := range to {
		keys[i] = keyOf(w, body)
	}
	p.history.sending(name, keys...)
	_, err := p.relay.deposit(body)
	if err == nil {
		p.history.accepted(keys...)
	}
	return err
}

// sendBriefly deposits an envelope that the relay soon sweeps.
func (p *poweredRelay) sendBriefly(rnd *rand.Rand) error {
	time.Sleep(5 * time.Millisecond) // the others fill the disk
	_, err := p.relay.deposit(envelope(1_000+rnd.IntN(10_000), fmt.Sprint(rnd.Uint64()), p.brief))
	return err
}

// collect fetches the mail of a wallet, and removes most of it in small parts.
func (p *poweredRelay) collect(rnd *rand.Rand) error {
	w := p.wallets[rnd.IntN(len(p.wallets))]
	mail, err := p.fetch(w)
	for err == nil && len(mail) > 10 {
		part := mail[:1+rnd.IntN(10)]
		mail = mail[len(part):]
		err = p.removePart(w, part)
	}
	return err
}

func (p *poweredRelay) removePart(w wallet, mail []message) error {
	ids, keys := make([]string, len(mail)), make([]messageKey, len(mail))
	for i, m := range mail {
		ids[i], keys[i] = m.ID, keyOf(w, m.Message)
	}
	p.history.removing(keys...)
	removed, err := p.relay.remove(w, ids...)
	if err == nil && removed != len(ids) {
		err = fmt.Errorf("removed %d of %d", removed, len(ids))
	}
	if err == nil {
		p.history.removed(keys...)
	}
	return err
}

func (p *poweredRelay) sendParcel(rnd *rand.Rand) error { return p.parcels.send(p.relay, rnd) }

func (p *poweredRelay) collectParcels(rnd *rand.Rand) error { return p.parcels.collect(p.relay, rnd) }

// backUp writes a backup to the relay's own disk.
func (p *poweredRelay) backUp(*rand.Rand) error {
	if out, err := p.command("backup", "--keep", "2", p.backups()).CombinedOutput(); err != nil {
		return fmt.Errorf("backup: %w\n%s", err, out)
	}
	p.backedUp = min(p.backedUp, p.disk.Now())
	return nil
}

func (p *poweredRelay) backups() string { return filepath.Join(filepath.Dir(p.Dir), "backups") }

// register makes hooks and tells the relay about them.
func (p *poweredRelay) register(t testing.TB, n int) {
	t.Helper()
	hashes := make([]string, n)
	for i := range hashes {
		id := fmt.Sprintf("hook-%016d", i)
		p.hooks, hashes[i] = append(p.hooks, id), hookKey(id).did
	}
	if err := p.asHome(http.MethodPut, "/relay/v1/hooks", map[string]any{"hooks": hashes}, nil); err != nil {
		t.Fatalf("registering hooks: %v\n%s", err, p.log)
	}
}

// hookKey is the key of the only delivery of a hook.
func hookKey(id string) messageKey {
	hash := sha256.Sum256([]byte(id))
	return messageKey{did: hex.EncodeToString(hash[:])}
}

// sendWebhook sends the webhook of the next hook.
func (p *poweredRelay) sendWebhook(rnd *rand.Rand) error {
	if len(p.hooks) == 0 {
		return nil
	}
	id := p.hooks[0]
	p.hooks = p.hooks[1:]
	p.history.sending("the webhook of "+id, hookKey(id))
	a, err := p.call(http.MethodPost, "/hooks/"+id, "text/plain", bytes.Repeat([]byte("x"), 100+rnd.IntN(3_000)))
	if err == nil && a.Status != http.StatusOK {
		err = fmt.Errorf("webhook: %d %s", a.Status, a.Body)
	}
	if err == nil {
		p.history.accepted(hookKey(id))
	}
	return err
}

// waitingDelivery is a webhook delivery as the home computer gets it.
type waitingDelivery struct{ ID, Hook string }

// collectWebhooks acknowledges most deliveries.
func (p *poweredRelay) collectWebhooks(rnd *rand.Rand) error {
	waiting, err := p.nextDeliveries()
	for _, d := range waiting {
		if err != nil || rnd.IntN(10) == 0 {
			continue
		}
		k := messageKey{did: d.Hook}
		p.history.removing(k)
		if err = p.asHome(http.MethodPost, "/relay/v1/ack", map[string]any{"ids": []string{d.ID}}, nil); err == nil {
			p.history.removed(k)
		}
	}
	return err
}

// nextDeliveries returns up to 16 deliveries. Each call returns others.
func (p *poweredRelay) nextDeliveries() ([]waitingDelivery, error) {
	var next struct{ Deliveries []waitingDelivery }
	err := p.asHome(http.MethodGet, "/relay/v1/next?max=16&wait=0", nil, &next)
	return next.Deliveries, err
}

// asHome sends a request of the home computer.
func (p *poweredRelay) asHome(method, path string, body, out any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	req, err := http.NewRequest(method, p.URL+path, strings.NewReader(string(text)))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+p.token)
	req.Header.Set("Content-Type", "application/json")
	a, err := p.do(req)
	if err == nil && a.Status/100 != 2 {
		err = fmt.Errorf("%s %s: %d %s", method, path, a.Status, a.Body)
	}
	if err == nil && out != nil {
		err = json.Unmarshal(a.Body, out)
	}
	return err
}
