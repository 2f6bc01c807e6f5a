//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// depositWhenUp repeats a deposit until the relay accepts it.
func depositWhenUp(t *testing.T, r *relay, packed []byte) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		_, err := r.deposit(packed)
		return err == nil, fmt.Sprint(err)
	})
}

func TestADepositThatRedisHasLostCanBeSentAgain(t *testing.T) {
	t.Parallel()
	for _, appendOnly := range []string{"no", "yes"} {
		t.Run("appendonly "+appendOnly, func(t *testing.T) {
			t.Parallel()
			s, w := startRedis(t, "--appendonly", appendOnly), newWallet(t)
			r, packed := startRelayOnRedis(t, s.URL), envelope(800, "once", w)
			s.Do(t, "SAVE")
			mustDeposit(t, r, packed)
			s.Kill(t)
			wantDeposit(t, r, packed, http.StatusServiceUnavailable)
			s.Start(t)
			depositWhenUp(t, r, packed)
			r.await(t, http.StatusOK)
			depositWhenUp(t, r, packed)
			wantEnvelopes(t, r, w, []string{string(packed)})
		})
	}
}

func TestAFailoverByNameIsForetoldAndItsLossCanBeSentAgain(t *testing.T) {
	t.Parallel()
	servers, w, name := redistest.StartReplicated(t, "redis-server", 1), newWallet(t), filepath.Join(t.TempDir(), "s")
	pointAt := func(s *redistest.Server) {
		mustRun(t, exec.Command("ln", "-sf", strings.TrimPrefix(s.URL, "unix://"), name))
	}
	pointAt(servers[0])
	r, packed := startRelayOnRedis(t, "unix://"+name), envelope(800, "once", w)
	r.awaitOutput(t, "hint the relay does not wait for the replicas", "doctor", "relay")
	r.logs(t, "set HOLDMAIL_REDIS_REPLICAS=1")
	startRelayOnRedis(t, servers[0].URL, "HOLDMAIL_REDIS_REPLICAS=off").awaitOutput(t, "ok durability:", "doctor", "relay")

	servers[1].Do(t, "REPLICAOF", "NO", "ONE")
	mustDeposit(t, r, packed)
	pointAt(servers[1])
	servers[0].Kill(t)
	depositWhenUp(t, r, packed)
	r.await(t, http.StatusOK)
	wantEnvelopes(t, r, w, []string{string(packed)})
}

// startStockRedis starts a server with the file redis.conf in a folder, and returns a function that kills it.
func startStockRedis(t *testing.T, folder, port string) (kill func()) {
	t.Helper()
	server := exec.Command("redis-server", "redis.conf", "--bind", "127.0.0.1", "--port", port)
	server.Dir, server.SysProcAttr = folder, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	kill = func() { server.Process.Kill(); server.Wait() }
	t.Cleanup(kill)
	redistest.WaitFor(t, "Redis does not answer", func() bool {
		out, _ := exec.Command("redis-cli", "-p", port, "PING").Output()
		return string(out) == "PONG\n"
	})
	return kill
}

func TestTheDocsMakeAStockRedisKeepMigratedMail(t *testing.T) {
	t.Parallel()
	const configure, move, use, remedy = "1. Configure Redis", "From a file to Redis", "2. Switch the relay", "CONFIG SET appendonly yes"
	for name, sections := range map[string][]string{"in order": {configure, move, use}, "after the warning": {move, use, configure}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			folder, port, r, w := t.TempDir(), redistest.FreePort(t), newRelay(t), newWallet(t)
			mustRun(t, exec.Command("touch", filepath.Join(folder, "redis.conf")))
			kill, packed := startStockRedis(t, folder, port), envelope(800, "migrated", w)
			r.start(t)
			mustDeposit(t, r, packed)
			here := strings.NewReplacer("redis-cli", "redis-cli -e -p "+port, "localhost:6379", "127.0.0.1:"+port, "/var/lib/holdmail", r.Dir)
			var script, said string
			for _, section := range sections {
				script += here.Replace(examples(t, "redis.md", section))
			}
			for line := range strings.Lines(script) {
				switch words := strings.Fields(line); {
				case len(words) == 0:
				case words[0] != "sudo":
					mustRun(t, exec.Command("sh", "-c", line))
				case words[1] == "systemctl":
					r.stop(t)
				case words[2] == "config":
					r.Env = append(r.Env, words[4:]...)
					r.start(t)
					out, _ := r.command("doctor", "relay").Output()
					if atRisk := sections[0] != configure; strings.Contains(string(out), "durability:") == atRisk {
						t.Errorf("at risk: %v, but doctor says:\n%s", atRisk, out)
					}
				default:
					said += mustRun(t, r.command(words[2:]...))
				}
			}
			if want := sections[0] != configure; strings.Contains(said, remedy) != want || strings.Contains(r.log.String(), remedy) != want {
				t.Errorf("want warnings: %v; migrate and the relay say:\n%s%s", want, said, r.log)
			}
			if strings.Contains(said, remedy) && !regexp.MustCompile(remedy+".* wait until INFO persistence .* CONFIG REWRITE").MatchString(said) {
				t.Errorf("the remedy lacks the wait, or CONFIG REWRITE after it:\n%s", said)
			}
			kill()
			startStockRedis(t, folder, port)
			r.awaitOutput(t, "ok durability: a crash of Redis loses nothing", "doctor", "relay")
			wantEnvelopes(t, r, w, []string{string(packed)})
		})
	}
}
