//go:build slow

package e2e

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

func TestRedisWithTLS(t *testing.T) {
	t.Parallel()
	authority, port := newCertificateAuthority(t), porttest.Reserved(t)
	certificate := authority.issue(t)
	s := redistest.New(t, "--tls-port", port, "--bind", "127.0.0.1", "--tls-auth-clients", "no",
		"--tls-cert-file", certificate.Chain, "--tls-key-file", certificate.Key, "--tls-ca-cert-file", authority.File)
	s.Start(t)
	s.Do(t, "ACL", "SETUSER", "ann", "on", ">p@ss/word", "~*", "&*", "+@all")
	url := "rediss://ann:p%40ss%2Fword@127.0.0.1:" + port + "/3"

	r := startRelayOnRedis(t, url, "SSL_CERT_FILE="+authority.File)
	r.await(t, http.StatusOK)
	wantDeposit(t, r, envelope(800, "over TLS", newWallet(t)), http.StatusOK)

	stranger := startRelayOnRedis(t, url, "SSL_CERT_FILE="+newCertificateAuthority(t).File)
	stranger.await(t, http.StatusServiceUnavailable)
	stranger.logs(t, "certificate signed by unknown authority")
	stranger.logs(t, "SSL_CERT_FILE")
	if strings.Contains(r.log.String()+stranger.log.String(), "p@ss") {
		t.Error("the log has the password")
	}
}

func TestUnsuitableRedisIsRefusedAtStart(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		settings []string
		want     string
	}{
		"eviction": {[]string{"--maxmemory", "100mb", "--maxmemory-policy", "allkeys-lru"}, "its maxmemory-policy is allkeys-lru: set that to noeviction, or set HOLDMAIL_REDIS_EVICTION to accept"},
		"cluster":  {[]string{"--cluster-enabled", "yes"}, "it is a cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			s := redistest.New(t, tt.settings...)
			s.Start(t)
			r := newRelay(t, "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL="+s.URL)
			r.spawn(t)
			<-r.exited
			if code := r.cmd.ProcessState.ExitCode(); code == 0 || !strings.Contains(r.log.String(), tt.want) {
				t.Errorf("the relay ended with %d, and without %q:\n%s", code, tt.want, r.log)
			}
		})
	}
}

func TestStatusTellsTheDurabilityOfRedis(t *testing.T) {
	t.Parallel()
	s := redistest.New(t, "--appendfsync", "everysec", "--maxmemory", "100mb", "--maxmemory-policy", "volatile-lru")
	s.Start(t)
	r := startRelayOnRedis(t, s.URL, "HOLDMAIL_REDIS_EVICTION=accept")
	r.await(t, http.StatusOK)
	r.logs(t, "a crash of Redis can lose the mail of the last second or two")
	status := exec.Command(tested, "status")
	status.Env = append([]string{"HOLDMAIL_DATA=" + r.Dir}, r.Env...)
	text, err := status.CombinedOutput()
	if want := "a crash of Redis can lose the mail of the last second or two; Redis deletes mail when its memory is full"; err != nil || !strings.Contains(string(text), want) {
		t.Errorf("status has no %q, %v:\n%s", want, err, text)
	}
}
