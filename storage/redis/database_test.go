//go:build slow

package redis_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func openWith(t *testing.T, o redis.Options) (*redis.Store, storagetest.Engine) {
	t.Helper()
	o.Options, o.CopyBytes = storagetest.Options(clock.System{}), 1<<20
	o.MoveCommand = func(from, to string) string { return "move " + from + " to " + to }
	s, err := redis.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s, storagetest.Engine{Mail: s.Mailbox()}
}

// keepAsOlderVersion leaves a message for ann in database 0, and returns its id.
func keepAsOlderVersion(t *testing.T, server *redistest.Server) []string {
	s, e := openWith(t, redis.Options{URL: server.URL})
	defer s.Close()
	server.Do(t, "HDEL", "holdmail:store", "named")
	return deposit(t, e, "old", ann)
}

func TestAMigrationDrawsNoRelayToDatabaseZero(t *testing.T) {
	t.Parallel()
	server := newSite(t).server
	server.Reference(t).Add(t, ann, "of another installation")
	_, source := openWith(t, redis.Options{URL: server.URL, ExactDatabase: true})
	mail(t, source, ann)
	relay, _ := openWith(t, redis.Options{URL: server.URL + "?db=2"})
	if shown, advice := relay.Place(t.Context()); !strings.HasSuffix(shown, "db=2") || advice != (redis.Advice{}) {
		t.Errorf("the relay uses %s, with the advice %+v", shown, advice)
	}
}

func TestARelayFollowsItsMailPastANewStoreInDatabaseZero(t *testing.T) {
	t.Parallel()
	server := newSite(t).server
	keepAsOlderVersion(t, server)
	_, relay := openWith(t, redis.Options{URL: server.URL + "?db=2"})
	server.Do(t, "SWAPDB", 0, 2)
	openWith(t, redis.Options{URL: server.URL, ExactDatabase: true})
	deposit(t, relay, "new", ann)
	_, target := openWith(t, redis.Options{URL: server.URL + "?db=2", ExactDatabase: true})
	if _, got := mail(t, target, ann); !slices.Equal(got, []string{"old", "new"}) {
		t.Errorf("database 2 has %q", got)
	}
}

func TestARelayStaysOnTheServerOfAnOlderVersion(t *testing.T) {
	t.Parallel()
	port := redistest.FreePort(t)
	former, named := redistest.New(t, "--port", port, "--bind", "127.0.0.1"), newSite(t).server
	former.Start(t)
	ids := keepAsOlderVersion(t, former)
	formerURL := "redis://127.0.0.1:" + port
	o := redis.Options{URL: formerURL + "?path=" + strings.TrimPrefix(named.URL, "unix://"), RanBefore: true}
	start := func(wantPlace, wantCommand string) storagetest.Engine {
		t.Helper()
		located, err := redis.Locate(t.Context(), o.URL, true)
		s, e := openWith(t, o)
		shown, advice := s.Place(t.Context())
		if _, command, _ := strings.Cut(advice.Remedy, "mail: "); shown != wantPlace || command != wantCommand || located != redis.WithoutLogin(shown) || err != nil {
			t.Errorf("the relay uses %s with the advice %+v, and Locate = %s, %v; want %s and %q", shown, advice, located, err, wantPlace, wantCommand)
		}
		return e
	}
	command := "move " + formerURL + "/0 to " + named.URL
	if n, err := start(formerURL, command).Mail.Remove(t.Context(), ann, ids); n != 1 || err != nil {
		t.Errorf("Remove = %d, %v", n, err)
	}
	start(formerURL, command) // it agrees with the first relay, although no mail is left
	former.Do(t, "FLUSHALL")
	start(named.URL, "")
	keepAsOlderVersion(t, former)
	start(named.URL, "")
}
