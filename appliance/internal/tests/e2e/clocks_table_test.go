//go:build slow

package e2e

import (
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

const month = 30 * 24 * time.Hour

// TestTheTableOfWrongClocks checks "Wrong clocks" in docs/security.md. Each job begins while the clock is right, goes on while it is
// wrong, and ends after its correction.
func TestTheTableOfWrongClocks(t *testing.T) {
	t.Parallel()
	const decade = 120 * month
	for name, fault := range map[string]func(*clockTrial){
		"a boot in 1970":                 func(c *clockTrial) { c.boot(day(1970, 1, 1)) },
		"a boot three hours behind":      func(c *clockTrial) { c.boot(c.now().Add(-3 * time.Hour)) },
		"a boot a year ahead":            func(c *clockTrial) { c.boot(c.now().Add(12 * month)) },
		"a boot and a wrong time server": func(c *clockTrial) { c.boot(c.now()); c.synchronise(decade) },
		"a jump ahead":                   func(c *clockTrial) { c.synchronise(decade) },
		"a jump back":                    func(c *clockTrial) { c.synchronise(-decade) },
		"a month without power": func(c *clockTrial) {
			stopped := c.now()
			c.world.pass(c.t, month)
			if c.redis != nil {
				c.relay.kill(c.t)
				c.redis.Pass(c.t, month)
				c.lost = 1
			}
			c.boot(stopped)
		},
	} {
		for _, engine := range []string{"bolt", "redis"} {
			t.Run(name+" on "+engine, func(t *testing.T) {
				t.Parallel()
				newClockTrial(t, engine).run(fault)
			})
		}
	}
}

func (c *clockTrial) run(fault func(*clockTrial)) {
	jobs := []clockJob{c.mail(), c.webhooks(), c.policies(), c.outbox(), c.alerts()}
	if c.redis == nil { // Redis has its own backups
		jobs = append(jobs, c.backups())
	}
	fault(c)
	for _, job := range jobs {
		job.whileWrong()
	}
	c.synchronise(0)
	for _, job := range jobs {
		job.afterwards()
	}
}

// clockTrial is a relay on a board, whose clock goes wrong, and a home computer, whose clock is right.
type clockTrial struct {
	t            *testing.T
	relay        *relay
	home         *homeComputer
	board, world *boardClock
	ca           *certificateAuthority
	watcher      *homeProgram // gets alerts and heartbeats

	redis *redistest.Server // nil with a file; its clock is right
	lost  int               // messages that Redis has expired, of the mail and of the policies each
}

// clockJob is the rest of a job that has begun.
type clockJob struct{ whileWrong, afterwards func() }

func newClockTrial(t *testing.T, engine string) *clockTrial {
	watcher, ca := startProgram(t), newCertificateAuthority(t)
	home := pairedHome(t, nil, atHome, "HOLDMAIL_PUBLIC_URL=http://"+porttest.Closed(t), // which is a problem
		"SSL_CERT_FILE="+ca.File, "HOLDMAIL_ALERT_URL="+watcher.URL+"/alert", "HOLDMAIL_HEARTBEAT_URL="+watcher.URL+"/beat")
	c := &clockTrial{t: t, relay: home.relay, home: home, board: moveToBoard(t, home.relay), world: newBoardClock(t), ca: ca, watcher: watcher}
	if engine == "redis" {
		c.redis = startRedis(t)
		c.relay.Env = append(c.relay.Env, onRedisAt(c.redis.URL)...)
	}
	c.synchronise(0)
	c.relay.start(t)
	return c
}

func (c *clockTrial) now() time.Time { return time.Now().Add(c.world.wall) }

func (c *clockTrial) synchronise(wrongBy time.Duration) { c.board.set(c.t, c.now().Add(wrongBy), true) }

func (c *clockTrial) boot(now time.Time) {
	c.relay.kill(c.t)
	c.board.reboot(c.t, now)
	c.relay.start(c.t)
}

// runWith runs a command with a clock.
func (c *clockTrial) runWith(clock *boardClock, cmd *exec.Cmd) {
	c.t.Helper()
	cmd.Path, cmd.Env = c.relay.Run[0], append(cmd.Env, "HOLDMAIL_TEST_CLOCK="+clock.file.Name())
	mustRun(c.t, cmd)
}

// mail stays, in its order, or is counted if Redis has expired it.
func (c *clockTrial) mail() clockJob {
	ann := newWallet(c.t)
	var sent []string
	exchange := func() {
		packed := envelope(700, fmt.Sprint(len(sent)), ann)
		wantDeposit(c.t, c.relay, packed, http.StatusOK)
		sent = append(sent, string(packed))
		wantEnvelopes(c.t, c.relay, ann, sent[c.lost:])
	}
	exchange()
	return clockJob{exchange, func() {
		exchange()
		// The first message was fetched. It counts as left behind by its wallet if the relay had time to record that.
		mail := c.relay.allLosses(c.t).Mail
		if got := mail.Expired.Count + mail.Left.Count; got != int64(2*c.lost) {
			c.t.Errorf("%d messages are counted as expired, want %d", got, 2*c.lost)
		}
	}}
}

// webhooks arrive once, with or without a signed time. A stranger's replay of an old request does not.
func (c *clockTrial) webhooks() clockJob {
	t, h, program := c.t, c.home, startProgram(c.t)
	plain, signed := h.addHook(t, "plain"), h.addHook(t, "signed", "--verify", "stripe", "--secret-file", newTextFile(t, "secret", "whsec_a"))
	var sent []string
	post := func(path, body string, signedAt time.Time) {
		at := strconv.FormatInt(signedAt.Unix(), 10)
		signature := "t=" + at + ",v1=" + hex.EncodeToString(hmacSHA256("whsec_a", at+"."+body))
		if a := h.deliver(t, path, body, "Stripe-Signature", signature); a.Status/100 != 2 {
			t.Errorf("%s gets %d %s", body, a.Status, a.Body)
		}
	}
	send := func(when string) {
		for name, path := range map[string]string{"plain ": plain, "signed ": signed} {
			post(path, name+when, c.now())
			sent = append(sent, name+when)
		}
	}
	pull := func() {
		c.runWith(c.world, h.holdmail(binary, "pull", "--once", "--relay", c.relay.URL, "--to", program.URL+"/in"))
		var got []string
		for _, call := range program.calls("/in", http.StatusOK) {
			got = append(got, call.Body)
		}
		if slices.Sort(sent); !slices.Equal(slices.Sorted(slices.Values(got)), sent) {
			t.Errorf("the program has got %q, want %q", got, sent)
		}
	}
	pull()
	send("before")
	return clockJob{
		whileWrong: func() {
			send("and fetched at once")
			post(signed, "a replay", c.now().Add(-time.Hour))
			pull()
			send("and fetched later")
		},
		afterwards: func() {
			send("afterwards")
			post(signed, "another replay", c.now().Add(-time.Hour))
			pull()
		},
	}
}

// policies forward what has waited for a relay that was off.
func (c *clockTrial) policies() clockJob {
	var isOn atomic.Bool
	next := startRecordingServer(c.t, c.ca, func(w http.ResponseWriter, _ *http.Request) {
		if !isOn.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
		io.WriteString(w, `{"ids":["1"]}`)
	})
	ann := newWallet(c.t)
	c.relay.setRules(c.t, ann, ofDID(ann), 1, routeTo("Forward", next.Endpoint))
	wantDeposit(c.t, c.relay, envelope(700, "before", ann), http.StatusOK)
	return clockJob{
		whileWrong: func() { wantDeposit(c.t, c.relay, envelope(700, "meanwhile", ann), http.StatusOK) },
		afterwards: func() {
			c.relay.stop(c.t) // it forgets the delay
			next.take()
			isOn.Store(true)
			c.relay.start(c.t)
			var got []string
			eventually(c.t, time.Minute, func() (bool, string) {
				got = append(got, next.take()...)
				return len(got) == 2-c.lost, fmt.Sprintf("the next relay has got %q, want %d messages", got, 2-c.lost)
			})
		},
	}
}

// outbox is that of a wallet on the board. Its letter goes out.
func (c *clockTrial) outbox() clockJob {
	t, door := c.t, newDoor(c.t, c.relay.URL, httptest.NewServer)
	f := friends{ann: newPenPal(t).at(t, c.relay.URL), bob: newPenPal(t).at(t, door.URL), door: door}
	f.ann.must(t, "contact", "add", "bob", string(f.bob.DID))
	f.leave(t, "waiting")
	return clockJob{
		whileWrong: func() { c.runWith(c.board, f.ann.command("read")) },
		afterwards: func() { f.bob.reads(t, "waiting") },
	}
}

// backups rotate in the order in which they were made.
func (c *clockTrial) backups() clockJob {
	folder, made := c.t.TempDir(), 0
	backUp := func() {
		mustRun(c.t, c.relay.command("backup", "--keep", "1", folder))
		made++
		if left, _ := filesBelow(c.t, folder); len(left) != 1 || filepath.Base(left[0]) != fmt.Sprintf("holdmail-%04d.db", made) {
			c.t.Errorf("the folder has %q, want only backup %d", left, made)
		}
	}
	backUp()
	return clockJob{backUp, backUp}
}

// alerts are posted once. The first heartbeat takes 15 seconds, and the first alert 45.
func (c *clockTrial) alerts() clockJob {
	const problem = "does not answer at"
	return clockJob{
		whileWrong: func() { c.watcher.await(c.t, sized("/beat", "/alert"), http.StatusOK, 1) },
		afterwards: func() {
			if posts := c.watcher.calls("/alert", http.StatusOK); len(posts) > 1 || len(posts) == 1 && !strings.Contains(posts[0].Body, problem) {
				c.t.Errorf("the posts are %+v, want one with %q", posts, problem)
			}
		},
	}
}
