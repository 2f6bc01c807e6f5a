//go:build slow

package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// awaitOutput waits until a command prints a text, with any line breaks and exit code.
func (r *relay) awaitOutput(t testing.TB, text string, args ...string) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		out, _ := r.command(args...).CombinedOutput()
		return strings.Contains(strings.Join(strings.Fields(string(out)), " "), text), args[0] + " does not say " + text + ":\n" + string(out)
	})
}

func TestSentinelsAreDiscoveredWithTLSAndKeptOverARestart(t *testing.T) {
	t.Parallel()
	authority, masterPort := newCertificateAuthority(t), redistest.FreePort(t)
	certificate := authority.issue(t, "redis.example")
	redistest.New(t, "--tls-port", masterPort, "--bind", "127.0.0.1", "--tls-auth-clients", "no",
		"--tls-cert-file", certificate.Chain, "--tls-key-file", certificate.Key, "--tls-ca-cert-file", authority.File).Start(t)
	start := func() (*redistest.Server, string) {
		port := redistest.FreePort(t)
		s, _ := redistest.StartSentinel(t, masterPort, "port 0", "tls-port "+port, "tls-replication yes", "tls-auth-clients no",
			"tls-cert-file "+certificate.Chain, "tls-key-file "+certificate.Key, "tls-ca-cert-file "+authority.File)
		return s, "127.0.0.1:" + port
	}
	first, named := start()
	_, discovered := start()
	other, locked := start()
	other.Do(t, "ACL", "SETUSER", "default", "resetpass", ">another")
	r := startRelayOnRedis(t, "rediss-sentinel://"+named+"/0?sentinelPassword=sentinel%20secret&serverName=redis.example&caFile="+authority.File+"#mail")

	ignored := "the Sentinel " + locked + " has never answered and is ignored"
	r.awaitOutput(t, "WARNING "+ignored, "status")
	r.awaitOutput(t, "WRONG "+ignored, "doctor")
	r.logs(t, ignored)
	eventually(t, time.Minute, func() (bool, string) {
		saved, _ := os.ReadFile(filepath.Join(r.Dir, "sentinels.json"))
		return strings.Contains(string(saved), discovered), "the Sentinel is not saved\n" + r.log.String()
	})

	r.kill(t)
	first.Kill(t)
	r.launch(t)
	r.await(t, http.StatusOK)
	wantDeposit(t, r, envelope(800, "without the Sentinel of the URL", newWallet(t)), http.StatusOK)
}

func TestCommandsSayThatTheURLNamesASentinel(t *testing.T) {
	t.Parallel()
	masterPort := redistest.FreePort(t)
	redistest.New(t, "--port", masterPort, "--bind", "127.0.0.1").Start(t)
	sentinel, port := redistest.StartSentinel(t, masterPort)
	sentinel.Do(t, "ACL", "SETUSER", "default", "nopass")
	r, right := startRelayOnRedis(t, "redis://127.0.0.1:"+port+"/2"), "redis-sentinel://127.0.0.1:"+port+"/2#mail"
	want := "the URL names a Sentinel, which keeps no mail: write " + right + " instead"
	r.logs(t, want)
	r.awaitOutput(t, want, "status")
	r.awaitOutput(t, want, "doctor")
	r.awaitOutput(t, want, "migrate", "--from", "redis", "--to", t.TempDir())
	startRelayOnRedis(t, right).await(t, http.StatusOK)
}
