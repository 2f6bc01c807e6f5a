//go:build slow

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// failover is a way to make the Sentinels replace the master.
type failover struct {
	name  string
	begin func(t testing.TB, g *redistest.Group)
	end   func(t testing.TB, g *redistest.Group) // brings the old master back
}

func failovers() []failover {
	return []failover{
		{"planned", func(t testing.TB, g *redistest.Group) { g.Patient(t).FailOver(t) }, func(testing.TB, *redistest.Group) {}},
		{"killed", func(t testing.TB, g *redistest.Group) { g.All[0].Kill(t) }, func(t testing.TB, g *redistest.Group) { g.All[0].Start(t) }},
		{"frozen", func(t testing.TB, g *redistest.Group) { g.All[0].Signal(t, syscall.SIGSTOP) }, func(t testing.TB, g *redistest.Group) { g.All[0].Signal(t, syscall.SIGCONT) }},
	}
}

// outcome is what became of the deposits around a failover.
type outcome struct {
	accepted, refused, lost int
	pause                   time.Duration // the longest time in which a sender had no deposit accepted
}

// underLoad makes a failover while four senders deposit, until the relay accepts mail again. It then fetches the mail.
func (f failover) underLoad(t testing.TB, g *redistest.Group, env ...string) (o outcome) {
	t.Helper()
	r, w := startRelayOnRedis(t, g.URL, append(env, "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES=200mb", "HOLDMAIL_MAX_RECIPIENT_MESSAGES=400000")...), newWallet(t)
	r.await(t, http.StatusOK)
	var accepted, refused atomic.Int64
	ids, last, pauses := make([][]string, 4), slices.Repeat([]time.Time{time.Now()}, 4), make([]time.Duration, 4)
	awaitMore := func() {
		before := accepted.Load()
		eventually(t, 2*time.Minute, func() (bool, string) {
			return accepted.Load() > before+100, "the relay accepts no mail\n" + r.log.String()
		})
	}
	redistest.Load(len(ids), func(sender, n int) bool {
		time.Sleep(5 * time.Millisecond) // leaves the processors to the Sentinels
		got, err := r.deposit(envelope(800, fmt.Sprintf("envelope %d of sender %d", n, sender), w))
		if answer, ok := errors.AsType[*refusal](err); ok && answer.Status == http.StatusServiceUnavailable {
			refused.Add(1)
			return true
		} else if err != nil {
			t.Error(err)
			return false
		}
		accepted.Add(1)
		ids[sender], pauses[sender], last[sender] = append(ids[sender], got...), max(pauses[sender], time.Since(last[sender])), time.Now()
		return true
	}, func() {
		awaitMore()
		f.begin(t, g)
		g.NewMaster(t)
		f.end(t, g)
		awaitMore()
	})
	kept := map[string]bool{}
	eventually(t, time.Minute, func() (bool, string) {
		all, err := r.fetch(w)
		for _, m := range all {
			kept[m.ID] = true
		}
		return err == nil, fmt.Sprint(err)
	})
	lost := slices.DeleteFunc(slices.Concat(ids...), func(id string) bool { return kept[id] })
	return outcome{int(accepted.Load()), int(refused.Load()), len(lost), slices.Max(pauses)}
}

func TestSentinelFailoverUnderLoad(t *testing.T) {
	t.Parallel()
	for _, f := range failovers()[:2] {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			if o := f.underLoad(t, redistest.StartGroupOf(t, "redis-server", 2, "--appendfsync", "everysec")); o.lost > 0 {
				t.Errorf("%d of %d accepted messages are lost", o.lost, o.accepted)
			}
		})
	}
}

func TestShortfallOfReplicasIsExplained(t *testing.T) {
	t.Parallel()
	servers, w := redistest.StartReplicated(t, "redis-server", 1), newWallet(t)
	r := startRelayOnRedis(t, servers[0].URL, "HOLDMAIL_REDIS_REPLICAS=1")
	r.await(t, http.StatusOK)
	wantOutput := func(command string, texts ...string) {
		t.Helper()
		out, _ := r.command(command).CombinedOutput() // its exit code reports problems of the relay
		for _, text := range texts {
			if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), text) {
				t.Errorf("%s does not say %q:\n%s", command, text, out)
			}
		}
	}
	const promise = "mail is accepted once 1 replica has it"
	wantOutput("doctor", promise)
	first, second := envelope(800, "first", w), envelope(800, "second", w)
	wantDeposit(t, r, first, http.StatusOK)

	servers[1].Signal(t, syscall.SIGSTOP)
	reason := storage.ErrNotReplicated.Error()
	for i, packed := range [][]byte{first, second, second, first} {
		if a := r.post(t, "/api/v1/messages", packedType, string(packed)); a.Status != http.StatusServiceUnavailable || !strings.Contains(string(a.Body), reason) {
			t.Errorf("deposit %d: %d %s; want 503 with %q", i, a.Status, a.Body, reason)
		}
	}
	wantRetryLater(t, r, w)
	r.logs(t, "new mail is refused, because a failover of Redis could lose it")
	wantOutput("status", reason+": 0 of 1", promise, "SENTINEL RESET")
	wantOutput("doctor", "new mail is refused: "+reason, "HOLDMAIL_REDIS_REPLICAS=off")
	var s status.Snapshot
	out, _ := r.command("status", "--json").Output()
	if err := json.Unmarshal(out, &s); err != nil || s.Store.Redis == nil || s.Store.Redis.Replicas != 1 || !s.Store.Redis.Shortfall {
		t.Errorf("status --json: %v, %s", err, out)
	}
	mail, err := r.fetch(w)
	if err != nil || len(mail) != 1 {
		t.Fatalf("%d messages, %v; want the first one", len(mail), err)
	}
	if n, err := r.remove(w, mail[0].ID); n != 1 || err != nil {
		t.Errorf("%d messages are removed, %v; want 1", n, err)
	}

	servers[1].Signal(t, syscall.SIGCONT)
	r.await(t, http.StatusOK)
	wantDeposit(t, r, second, http.StatusOK)
	servers[0].Do(t, "ACL", "SETUSER", "default", "resetchannels")
	r.logs(t, "Redis denies the channel of the relays")
	wantOutput("status", "WARNING Redis denies the channel")
	wantOutput("doctor", "Redis denies the channel", "allow &holdmail:*")
}
