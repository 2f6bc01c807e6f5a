//go:build slow

package e2e

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/tornet"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

func TestOnionServicesReachARelay(t *testing.T) {
	t.Parallel()
	r := startRelay(t)
	one := startTor(t, r.URL[len("http://"):])
	other := startTor(t, r.URL[len("http://"):])
	for _, call := range []struct{ socks, url string }{
		{one.Socks, one.url()},
		{one.Socks, other.url()},
		{other.Socks, one.url()},
	} {
		client := &http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "socks5h", Host: call.socks})}}
		eventually(t, 3*time.Minute, func() (bool, string) {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, call.url+"/health", nil)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := client.Do(req)
			if err != nil {
				return false, err.Error()
			}
			resp.Body.Close()
			return resp.StatusCode == http.StatusOK, resp.Status
		})
		client.CloseIdleConnections()
	}
}

// Only the folders and the SOCKS port differ from those in the containers.
func TestTheTorOfTheComposeFileServesTheRelay(t *testing.T) {
	t.Parallel()
	dir, socks := t.TempDir(), "127.0.0.1:"+porttest.Reserved(t)
	file := func(name string) string {
		text, err := os.ReadFile("../../../../packaging/docker/tor/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return strings.NewReplacer("/var/lib/tor", dir+"/data", "/run/holdmail", dir, "0.0.0.0:9050", socks, "tor:9050", socks).Replace(string(text))
	}
	if err := os.Mkdir(dir+"/data", 0o700); err != nil {
		t.Fatal(err)
	}
	node, err := tornet.Run(dir, startTorNetwork(t)+file("image/torrc"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Stop)
	tor := onionService{Socks: socks, Onion: node.AwaitHost(t, dir+"/data/holdmail"), Process: node}
	env := []string{"HOLDMAIL_ONION_NAME=" + tor.Onion}
	for _, setting := range regexp.MustCompile(`([A-Z_]+): "?([^"\s]+)`).FindAllStringSubmatch(file("compose.yaml"), -1) {
		env = append(env, setting[1]+"="+setting[2])
	}
	torMailbox{startRelay(t, env...), tor}.awaitFrom(t, socks)
	mustRun(t, exec.Command(binary, "selftest", "--socks", socks, tor.url()+"/didcomm"))
}
