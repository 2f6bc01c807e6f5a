//go:build slow

package redis_test

import (
	"fmt"
	"strings"
	"testing"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func TestURLThatNamesASentinelIsCalledThat(t *testing.T) {
	t.Parallel()
	for _, program := range redistest.Programs() {
		g := redistest.StartGroupOf(t, program, 1).Patient(t)
		g.Sentinels[0].Do(t, "ACL", "SETUSER", "default", "nopass")
		open, locked := sentinelHosts(g)[0], sentinelHosts(g)[1]
		hidden := asksForThePasswordFirst(t, locked)
		for url, want := range map[string]string{
			"redis://" + open:                       open + "/0#mail instead",
			"redis://" + open + "/2":                open + "/2#mail instead",
			"redis://" + open + "?db=2":             open + "/2#mail instead",
			"redis://ann:secret@" + open:            open + "/0#mail instead (keep the login",
			"redis://:sentinel%20secret@" + locked:  locked + "/0?sentinelPassword=PASSWORD#mail instead",
			"redis://:secret%20of%20mail@" + locked: locked + "/0?sentinelPassword=PASSWORD#MASTER instead (MASTER is",
			"redis://" + locked:                     locked + "/0?sentinelPassword=PASSWORD#MASTER instead (MASTER is",
			g.Sentinels[0].URL:                      "HOST:PORT/0#mail instead",
		} {
			want = "the URL names a Sentinel, which keeps no mail: write redis-sentinel://" + want
			if refusal, ok := map[string]string{"redis://" + locked: "NOAUTH", "redis://:secret%20of%20mail@" + locked: "WRONGPASS"}[url]; ok && hidden {
				if _, err := redis.IsEmpty(t.Context(), url); !strings.Contains(fmt.Sprint(err), refusal) {
					t.Errorf("%s of %s: %v; want %s", url, program, err, refusal)
				}
				continue
			}
			_, errEmpty := redis.IsEmpty(t.Context(), url)
			_, errExact := redis.Open(redis.Options{Options: storagetest.Options(clock.System{}), URL: url, CopyBytes: 1, ExactDatabase: true})
			for _, err := range []error{addTo(t, openWaiting(t, url, 0).Mailbox(), "mail"), errEmpty, errExact} {
				if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "replica") || strings.Contains(got, "secret") {
					t.Errorf("%s of %s: %s; want %q and no secret", url, program, got, want)
				}
			}
		}
	}
}

// asksForThePasswordFirst reports whether a server hides which commands it has until the login, as Valkey 9.1 does.
func asksForThePasswordFirst(t testing.TB, address string) bool {
	t.Helper()
	c, err := redigo.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Do("NO-SUCH-COMMAND")
	return strings.HasPrefix(fmt.Sprint(err), "NOAUTH")
}

func TestServerThatRefusesTheLoginIsNotCalledASentinel(t *testing.T) {
	t.Parallel()
	s := redistest.New(t)
	s.Start(t)
	s.Do(t, "CONFIG", "SET", "requirepass", "secret")
	if _, err := redis.IsEmpty(t.Context(), s.URL); err == nil || !strings.Contains(err.Error(), "NOAUTH") {
		t.Errorf("%v; want NOAUTH", err)
	}
}
