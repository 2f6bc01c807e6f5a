//go:build slow

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// startRedis starts a server for a test.
func startRedis(t testing.TB, settings ...string) *redistest.Server {
	t.Helper()
	s := redistest.New(t, settings...)
	s.Start(t)
	return s
}

// fileAsReference stores an envelope as the reference service does.
func fileAsReference(t testing.TB, s *redistest.Server, w wallet, packed []byte) {
	t.Helper()
	const ttl = 7 * 24 * 60 * 60
	id := uuid.NewV4().String()
	quoted, err := json.Marshal(string(packed))
	if err != nil {
		t.Fatal(err)
	}
	s.Do(t, "SET", "didcomm:msg:"+w.DID+":"+id, fmt.Sprintf(`{"id":%q,"recipient":%q,"envelope":%s,"received":%q}`,
		id, w.DID, quoted, time.Now().UTC().Format("2006-01-02T15:04:05.000Z")), "EX", ttl)
	s.Do(t, "SADD", "didcomm:inbox:"+w.DID, id)
	s.Do(t, "EXPIRE", "didcomm:inbox:"+w.DID, ttl)
}

// The reference service goes on while its mail is copied. What arrives meanwhile comes with the next run.
func TestMailOfTheReferenceServiceMovesToAFile(t *testing.T) {
	t.Parallel()
	server, ann, r := startRedis(t), newWallet(t), newRelay(t)
	var want []string
	file := func(n int) {
		packed := envelope(2000, fmt.Sprint("envelope ", n), ann)
		fileAsReference(t, server, ann, packed)
		want = append(want, string(packed))
	}
	for n := range 300 {
		file(n)
	}
	ctx, stop := context.WithCancel(t.Context())
	var service sync.WaitGroup
	service.Go(func() {
		for n := 300; ctx.Err() == nil; n++ {
			file(n)
		}
	})
	mustRun(t, r.command("migrate", "--from", server.URL, "--to", r.Dir))
	stop()
	service.Wait()
	file(-1)
	out := mustRun(t, r.command("migrate", "--from", server.URL, "--to", r.Dir))
	if !strings.Contains(out, fmt.Sprintf("compared with the source: %d (", len(want))) {
		t.Errorf("%d messages were filed, and migrate says\n%s", len(want), out)
	}
	r.start(t)
	wantEnvelopes(t, r, ann, want)
	r.stop(t)

	mustRun(t, r.command("migrate", "--from", server.URL, "--to", r.Dir, "--remove-source"))
	if keys := server.Do(t, "DBSIZE"); keys != int64(0) {
		t.Errorf("the server still has %v keys", keys)
	}
	r.start(t)
	wantEnvelopes(t, r, ann, want)
}

func TestAKilledMigrationContinues(t *testing.T) {
	t.Parallel()
	server, r := startRedis(t, "--appendonly", "no"), newRelay(t)
	// Redis adopts a mailbox in one call. With all messages in one mailbox, that call times out on a busy machine.
	const messages, mailboxes = 2000, 20
	var owners [mailboxes]wallet
	var want [mailboxes][]string
	for i := range owners {
		owners[i] = newWallet(t)
		for n := range messages / mailboxes {
			packed := envelope(8000, fmt.Sprint("envelope ", n), owners[i])
			fileAsReference(t, server, owners[i], packed)
			want[i] = append(want[i], string(packed))
		}
	}
	size := func() int64 {
		info, err := os.Stat(filepath.Join(r.Dir, "holdmail.db"))
		if err != nil {
			return 0
		}
		return info.Size()
	}
	// The file grows several times before it has the first batch. The last kill must come after that.
	killed := 0
	for run := 0; run < 3 || checkRecount(t, r).Messages == 0; run++ {
		before, cmd := size(), r.command("migrate", "--from", server.URL, "--to", r.Dir)
		var stderr strings.Builder
		cmd.Stderr = &stderr
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		ended := make(chan struct{})
		go func() { cmd.Wait(); close(ended) }()
		eventually(t, time.Minute, func() (bool, string) {
			select {
			case <-ended:
				return true, ""
			default:
				return size() > before+2<<20, "the file does not grow"
			}
		})
		cmd.Process.Kill()
		<-ended
		if !cmd.ProcessState.Exited() {
			killed++
		} else if !cmd.ProcessState.Success() {
			t.Fatalf("migrate has failed before the kill: %v\n%s", cmd.ProcessState, &stderr)
		}
	}
	out := mustRun(t, r.command("migrate", "--from", server.URL, "--to", r.Dir))
	if killed == 0 || strings.Contains(out, fmt.Sprintf("new messages: %d ", messages)) {
		t.Errorf("%d runs were killed, and the last one begins again:\n%s", killed, out)
	}
	if totals := checkRecount(t, r); totals.Messages != messages {
		t.Errorf("the file has %d messages; want %d", totals.Messages, messages)
	}
	r.start(t)
	for i, owner := range owners {
		wantEnvelopes(t, r, owner, want[i])
	}
}

func TestARelayMovesToRedisAndBackWhileItRuns(t *testing.T) {
	t.Parallel()
	server, ann := startRedis(t), newWallet(t)
	file := startRelay(t, publicURL)
	onRedis := newRelay(t, publicURL, "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL="+server.URL)
	back := newRelay(t, publicURL)

	file.setRules(t, ann, ofDID(ann), 1, rule("", storeAndArchive()), rule("spam", reject(7)))
	var want []string
	deposit := func(r *relay, text string) {
		packed := envelope(3000, text, ann)
		if _, err := r.deposit(packed); err != nil {
			t.Fatal(err)
		}
		want = append(want, string(packed))
	}
	deposit(file, "before the first run")
	deposit(file, "removed between the runs")
	mustRun(t, file.command("migrate", "--from", file.Dir, "--to", server.URL))
	mail, err := file.fetch(ann)
	if err != nil {
		t.Fatal(err)
	}
	if n, err := file.remove(ann, mail[1].ID); n != 1 || err != nil {
		t.Fatalf("remove = %d, %v", n, err)
	}
	want = want[:1]
	deposit(file, "between the runs")
	file.stop(t)
	mustRun(t, file.command("migrate", "--from", file.Dir, "--to", server.URL))

	onRedis.start(t)
	wantEnvelopes(t, onRedis, ann, want)
	wantCode(t, onRedis.depositWith(t, "", envelope(3000, "spam", ann), extra{"tag": "spam"}), http.StatusForbidden, "policy_rejected")
	deposit(onRedis, "at Redis")
	out := mustRun(t, onRedis.command("migrate", "--from", "redis", "--to", back.Dir))
	if !strings.Contains(out, "delivery policies: 1,") {
		t.Errorf("migrate says\n%s", out)
	}
	back.start(t)
	wantEnvelopes(t, back, ann, want)
	wantCode(t, back.depositWith(t, "", envelope(3000, "spam", ann), extra{"tag": "spam"}), http.StatusForbidden, "policy_rejected")
}

func TestMigrateSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	server, r := startRedis(t), startRelay(t)
	empty := t.TempDir()
	for _, tt := range []struct {
		args []string
		want string
		code int
	}{
		{[]string{"--from", server.URL, "--to", r.Dir}, "stop the relay", 1},
		{[]string{"--from", empty, "--to", server.URL}, "there is no mail", 1},
		{[]string{"--from", "unix:///no/server", "--to", empty}, "run this again to continue", 75},
		{[]string{"--from", server.URL, "--to", server.URL}, "the same store", 1},
		{[]string{"--from", r.Dir, "--to", server.URL, "--remove-source"}, "delete " + r.Dir, 1},
		{[]string{"--from", "http://relay.example", "--to", empty}, "must be a folder or a redis://", 1},
		{[]string{"--from", server.URL, "--to", "localhost:6379"}, "must be a folder or a redis://", 1},
	} {
		cmd := r.command(append([]string{"migrate"}, tt.args...)...)
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != tt.code || !strings.Contains(string(out), tt.want) {
			t.Errorf("%v ended with %d:\n%s\nwant %d and %q", tt.args, code, out, tt.code, tt.want)
		}
	}
}
