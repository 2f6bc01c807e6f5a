//go:build slow && linux

package command

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/clock"
	"github.com/holdmail/holdmail/storage/redis"
	"github.com/holdmail/holdmail/storage/redis/redistest"
	"github.com/holdmail/holdmail/storage/storagetest"
)

func TestReleasedRedisKeysAreServed(t *testing.T) {
	forReleasesWith(t, "redis.txt", func(t *testing.T, h releasedHome) {
		h.wantRelayRecords(t, "redis.json", "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL="+h.startRedis(t, "redis.txt"))
	})
}

// Of five messages, one has a ttl of a day and the others have a week. Their owner has removed mail, and so is known
// after a day.
func TestReleasedRedisKeysAge(t *testing.T) {
	forReleasesWith(t, "redis.txt", func(t *testing.T, h releasedHome) {
		owner, err := identity.Open(h.config("identity.json"))
		must(t, err)
		ann, now := string(owner.DID()), clock.NewFake(time.Now())
		options := storagetest.Options(now)
		options.Shares.NewOwners = storage.Totals{Bytes: 1, Messages: 1}
		store, err := redis.Open(redis.Options{Options: options, URL: h.startRedis(t, "redis.txt"), CopyBytes: 1 << 20})
		must(t, err)
		defer store.Close()
		add := func() error {
			_, err := store.Mailbox().Add(t.Context(), storage.Envelope{Recipients: []string{ann}, Body: []byte("new")})
			return err
		}

		totals, err := store.Totals(t.Context())
		must(t, err)
		if counted, err := store.Recount(t.Context()); err != nil || counted != totals || totals.Messages != 8 {
			t.Errorf("totals = %+v, counted %+v, %v; want 8 messages in both", totals, counted, err)
		}
		if err := add(); !errors.Is(err, storage.ErrFull) {
			t.Errorf("a deposit on the first day: %v; want %v", err, storage.ErrFull)
		}
		const day = 24 * time.Hour
		var passed time.Duration
		for _, tt := range []struct {
			after time.Duration
			want  int
		}{{day - time.Hour, 5}, {day + time.Hour, 4}, {7*day - time.Hour, 4}, {7*day + time.Hour, 0}} {
			now.Advance(tt.after - passed)
			passed = tt.after
			got := 0
			for _, err := range store.Mailbox().List(t.Context(), ann, "") {
				must(t, err)
				got++
			}
			if got != tt.want {
				t.Errorf("after %v: %d messages; want %d", tt.after, got, tt.want)
			}
		}
		if err := add(); err != nil {
			t.Errorf("a deposit for a known owner: %v", err)
		}
	})
}

func TestReleasedRedisKeysHaveTheNotificationURL(t *testing.T) {
	forReleasesWith(t, "sentinels.json", func(t *testing.T, h releasedHome) { // earlier fixtures have no such URL
		store, err := redis.Open(redis.Options{Options: storagetest.Options(clock.NewFake(time.Now())), URL: h.startRedis(t, "redis.txt"), CopyBytes: 1 << 20})
		must(t, err)
		defer store.Close()
		h.wantNotificationURL(t, "redis.json", store.Peers().Document("notify urls"))
	})
}

// The server is another one than that of the release, so it may have lost parts.
func TestReleasedRowsInRedis(t *testing.T) {
	inRedis := func(url string) []string { return []string{"ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL=" + url} }
	forReleasesWith(t, "rows.txt", func(t *testing.T, h releasedHome) {
		h.unpack(t, "rows.tar.gz")
		released, empty := h.startRedis(t, "rows.txt"), redistest.New(t)
		empty.Start(t)
		h.run(t, "migrate", "--from", released, "--to", h.path+"/moved")
		h.run(t, "migrate", "--from", h.path+"/data", "--to", empty.URL)
		for _, tt := range []struct {
			name     string
			want     releasedRows
			settings []string
		}{
			{"served", releasedRows{store: "redis", hasReaders: true}, inRedis(released)},
			{"migrated to a file", releasedRows{store: "redis"}, []string{"HOLDMAIL_DATA=" + h.path + "/moved"}},
			{"migrated from a file", releasedRows{store: "file"}, inRedis(empty.URL)},
		} {
			t.Run(tt.name, func(t *testing.T) { h.wantRows(t, tt.want, tt.settings...) })
		}
	})
}

// startRedis returns the URL of a server with the keys of the release. A line of the file is a command with quoted
// arguments.
func (h releasedHome) startRedis(t testing.TB, file string) string {
	t.Helper()
	server := redistest.New(t, "--appendonly", "no")
	server.Start(t)
	quoted := regexp.MustCompile(`"(\\.|[^"\\])*"`)
	for line := range strings.Lines(string(releasedFile(t, h.release, file))) {
		var args []any
		for _, word := range quoted.FindAllString(line, -1) {
			arg, err := strconv.Unquote(word)
			must(t, err)
			args = append(args, arg)
		}
		server.Do(t, strings.Fields(line)[0], args...)
	}
	return server.URL
}
