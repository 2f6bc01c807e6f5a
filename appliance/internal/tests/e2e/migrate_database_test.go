//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// databasesInUse returns the databases that have keys, such as "db0 db3".
func databasesInUse(t testing.TB, s *redistest.Server) string {
	t.Helper()
	return strings.Join(regexp.MustCompile(`db\d+`).FindAllString(s.Text(t, "INFO", "keyspace"), -1), " ")
}

func depositText(t testing.TB, r *relay, text string, to wallet) string {
	t.Helper()
	packed := envelope(800, text, to)
	wantDeposit(t, r, packed, http.StatusOK)
	return string(packed)
}

// runAsPrinted runs the last holdmail migrate in a text, with a shell.
func runAsPrinted(t testing.TB, r *relay, text string) string {
	t.Helper()
	at := strings.LastIndex(text, "holdmail migrate --from")
	if at < 0 {
		t.Fatalf("there is no command in\n%s", text)
	}
	command, _, _ := strings.Cut(text[at:], "\n")
	folder := t.TempDir()
	if err := os.Symlink(tested, filepath.Join(folder, "holdmail")); err != nil {
		t.Fatal(err)
	}
	shell := exec.Command("sh", "-c", command)
	shell.Env = append(r.command().Env, "PATH="+folder)
	return mustRun(t, shell)
}

func TestMailInDatabaseZeroIsServedUntilItIsMoved(t *testing.T) {
	t.Parallel()
	port, ann := porttest.Reserved(t), newWallet(t)
	server := startRedis(t, "--port", port, "--bind", "127.0.0.1", "--appendonly", "no")
	server.Do(t, "ACL", "SETUSER", "ann", "on", ">hidden", "~*", "&*", "+@all")
	url := "redis://ann:hidden@127.0.0.1:" + port
	old := startRelayOnRedis(t, url)
	want := []string{depositText(t, old, "before the upgrade", ann)}
	old.stop(t)
	server.Do(t, "HDEL", "holdmail:store", "named") // older versions lack this field

	first := startRelayOnRedis(t, url+"?db=3")
	first.logs(t, "holdmail migrate --from redis://127.0.0.1:"+port+"/0 --to redis://127.0.0.1:"+port+"/3 --remove-source")
	mail, err := first.fetch(ann)
	if err != nil || len(mail) != len(want) {
		t.Fatalf("fetch = %d messages, %v", len(mail), err)
	}
	if n, err := first.remove(ann, mail[0].ID); n != 1 || err != nil {
		t.Fatalf("remove = %d, %v", n, err)
	}
	second := startRelayOnRedis(t, url+"?db=3") // database 0 is empty now, and it agrees all the same
	want = []string{depositText(t, second, "after the upgrade", ann)}
	wantEnvelopes(t, first, ann, want)
	if used := databasesInUse(t, server); used != "db0" {
		t.Errorf("the keys are in %s; want db0", used)
	}
	second.stop(t)

	advice, _ := first.command("doctor", "relay").CombinedOutput()
	if strings.Contains(string(advice)+first.log.String(), "hidden") {
		t.Errorf("doctor or the log has the password:\n%s\n%s", advice, first.log)
	}
	runAsPrinted(t, first, string(advice))
	wantEnvelopes(t, first, ann, want) // it has followed the mail
	second.start(t)
	want = append(want, depositText(t, second, "after the move", ann))
	wantEnvelopes(t, first, ann, want)
	if used := databasesInUse(t, server); used != "db3" {
		t.Errorf("the keys are in %s; want db3", used)
	}
	if advice, _ = first.command("doctor", "relay").CombinedOutput(); strings.Contains(string(advice), "database 0") {
		t.Errorf("doctor still says\n%s", advice)
	}
}

func TestDatabaseZeroOfAnotherInstallationIsLeftAlone(t *testing.T) {
	t.Parallel()
	for name, fill := range map[string]func(*testing.T, *redistest.Server, wallet){
		"holdmail": func(t *testing.T, s *redistest.Server, w wallet) {
			other := startRelayOnRedis(t, s.URL)
			depositText(t, other, "not ours", w)
			other.stop(t)
		},
		"the reference service": func(t *testing.T, s *redistest.Server, w wallet) {
			fileAsReference(t, s, w, envelope(800, "not ours", w))
		},
	} {
		t.Run(name, func(t *testing.T) {
			server, ann := startRedis(t, "--appendonly", "no"), newWallet(t)
			fill(t, server, ann)
			r := startRelayOnRedis(t, server.URL+"?db=3&maxRetries=hidden")
			want := []string{depositText(t, r, "ours", ann)}
			r.stop(t)
			r.start(t)
			wantEnvelopes(t, r, ann, want)
			if log := r.log.String(); !strings.Contains(log, "maxRetries") || strings.Contains(log, "hidden") || strings.Contains(log, "database 0") {
				t.Errorf("the log is\n%s\nwant the name of the parameter, and nothing of database 0", log)
			}
		})
	}
}

func TestURLNamesTheAuthorityAndTheServer(t *testing.T) {
	t.Parallel()
	authority, port := newCertificateAuthority(t), porttest.Reserved(t)
	certificate := authority.issue(t)
	startRedis(t, "--tls-port", port, "--bind", "127.0.0.2", "--tls-auth-clients", "no", "--appendonly", "no",
		"--tls-cert-file", certificate.Chain, "--tls-key-file", certificate.Key, "--tls-ca-cert-file", authority.File)
	url := fmt.Sprintf("redis://127.0.0.2:%s?tls=true&password=not-needed&family=4&caFile=", port)
	r := newRelay(t)
	for rest, want := range map[string]string{
		authority.File + "&serverName=127.0.0.1": "everything is in",
		authority.File:                           "the parameter serverName",
		certificate.Key:                          "has no certificate",
		authority.File + ".missing":              "no such file",
	} {
		if out, _ := r.command("migrate", "--from", url+rest, "--to", r.Dir).CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("with caFile=%s, migrate says\n%s\nwant %q", rest, out, want)
		}
	}
}

func TestMigrateGivesTheWayBackToRedis(t *testing.T) {
	t.Parallel()
	server, ann, file := startRedis(t, "--appendonly", "no"), newWallet(t), newRelay(t)
	// Its parser accepts half of a surrogate pair, in a member that no wallet reads.
	packed := strings.Replace(string(envelope(800, "from the reference service", ann)), "{", `{"note":"\ud800",`, 1)
	fileAsReference(t, server, ann, []byte(packed))
	if out := mustRun(t, file.command("migrate", "--from", server.URL, "--to", file.Dir)); !strings.Contains(out, "mailboxes: 1\n") {
		t.Errorf("migrate says\n%s", out)
	}
	file.start(t)
	want := []string{packed, depositText(t, file, "in the file", ann)}

	// The command runs with other settings than the relay, and finds its socket in the folder.
	elsewhere := newRelay(t)
	back := []string{"migrate", "--from", file.Dir, "--to", server.URL}
	refusal, err := elsewhere.command(back...).CombinedOutput()
	if err == nil {
		t.Fatalf("migrate has gone back:\n%s", refusal)
	}
	file.stop(t)
	runAsPrinted(t, elsewhere, string(refusal))
	file.start(t)
	mustRun(t, elsewhere.command(back...))
	wantEnvelopes(t, startRelayOnRedis(t, server.URL), ann, want)
}

func TestAKilledRelayKeepsItsMailInDatabaseZero(t *testing.T) {
	t.Parallel()
	server, ann := startRedis(t, "--appendonly", "no"), newWallet(t)
	r := startRelayOnRedis(t, server.URL)
	want := []string{depositText(t, r, "before the crash", ann)}
	r.kill(t)
	r.Env = append(r.Env, "ARCHON_REDIS_URL="+server.URL+"?db=3")
	r.start(t)
	wantEnvelopes(t, r, ann, want)
}
