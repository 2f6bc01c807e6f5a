//go:build slow

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// The programs and the settings of packaging/docker/several work together. Only the addresses differ.
func TestComposeFileOfSeveralRelays(t *testing.T) {
	t.Parallel()
	file := func(name string) string {
		text, err := os.ReadFile(filepath.Join("../../../../packaging/docker/several", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	server := redistest.New(t, redisArguments(file("redis.conf"))...)
	server.Start(t)
	env := strings.Replace(file("relay.env"), "redis://redis:6379", server.URL, 1)
	env = strings.Replace(env, "HOLDMAIL_TRUSTED_PROXIES=", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.0/8,::1,", 1)
	site := file("Caddyfile")
	var relays []*relay
	for i := range 3 {
		name := fmt.Sprintf("relay-%d", i+1)
		if !strings.Contains(file("compose.yaml"), name+": *relay") || !strings.Contains(site, name+":4236") {
			t.Fatalf("%s is not in all files", name)
		}
		relays = append(relays, startRelay(t, settings(env)...))
		site = strings.Replace(site, name+":4236", strings.TrimPrefix(relays[i].URL, "http://"), 1)
	}
	front := frontWith(t, site)
	for i := range relays {
		w := newWallet(t)
		id, err := front.deposit(envelope(300, "", w))
		if err != nil {
			t.Fatalf("%v\n%s", err, front.log)
		}
		got, err := relays[i].fetch(w)
		if err != nil || len(got) != 1 || got[0].ID != id[0] {
			t.Errorf("relay %d has %+v, %v; want the message", i+1, got, err)
		}
	}
}

// redisArguments returns the settings of a redis.conf as arguments of redis-server.
func redisArguments(text string) (args []string) {
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), " "); ok && !strings.HasPrefix(line, "#") {
			args = append(args, "--"+name, value)
		}
	}
	return args
}

// frontWith starts Caddy with a site, and returns it like a relay.
func frontWith(t *testing.T, site string) *relay {
	t.Helper()
	port, dir := porttest.Reserved(t), t.TempDir()
	command, text := caddy(t, port, dir, site)
	if err := os.WriteFile(filepath.Join(dir, "proxy.conf"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return frontOf(t, command, port)
}
