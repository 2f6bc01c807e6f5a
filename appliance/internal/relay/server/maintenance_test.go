package server

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/bolt"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

func TestCheckRefusesAnEngineWithoutAFile(t *testing.T) {
	for _, name := range []string{"memory", "redis"} {
		c := testConfig(t)
		c.Engine = name
		if _, err := engine.Check(t.Context(), c); err == nil || !strings.Contains(err.Error(), "no file") {
			t.Errorf("Check with the engine %s = %v, want an error that says that there is no file", name, err)
		}
	}
}

// eachLastingEngine runs a test with the settings of each engine that keeps its store over a restart.
func eachLastingEngine(t *testing.T, test func(*testing.T, config.Config)) {
	for _, name := range testedEngines() {
		if name == "memory" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			c := testConfig(t)
			if c.Engine = name; name == "redis" {
				server := redistest.New(t)
				server.Start(t)
				c.RedisURL = server.URL
			}
			test(t, c)
		})
	}
}

func wantEmpty(t *testing.T, c config.Config, want bool) {
	t.Helper()
	if got, err := engine.IsEmpty(c); got != want || err != nil {
		t.Errorf("IsEmpty = %v, %v; want %v", got, err, want)
	}
}

func TestARelayIsEmptyAfterASelftest(t *testing.T) {
	wantEmpty(t, memoryConfig(t), true)
	eachLastingEngine(t, func(t *testing.T, c config.Config) {
		wantEmpty(t, c, true)
		if _, err := os.Stat(c.DataFolder); err == nil {
			t.Error("IsEmpty has created the data folder")
		}
		url, stop := start(t, c)
		relay, err := client.New(url)
		if err == nil {
			err = relay.Selftest(t.Context(), client.SelftestOptions{}, func(client.Step) {})
		}
		if err != nil {
			t.Error(err)
		}
		if _, err := engine.IsEmpty(c); c.Engine == "bolt" && !errors.Is(err, bolt.ErrInUse) {
			t.Errorf("IsEmpty of a running relay = %v, want ErrInUse", err)
		}
		stop()
		wantEmpty(t, c, true)
	})
}

func TestIsEmptyFindsWhatAnOwnerWouldMiss(t *testing.T) {
	row := func(key string) func(engine.Stores) error {
		return func(s engine.Stores) error {
			return s.Rows.Change(t.Context(), storage.RowChange{Set: []storage.Row{{Key: key, Value: []byte("1")}}})
		}
	}
	policy := func(s engine.Stores, revision uint64, document []byte) error {
		r := storage.PolicyRecord{Revision: revision, Document: document}
		return s.Mailbox.SetListedPolicy(t.Context(), storage.PolicyScope{Recipient: "ann"}, r, storage.Source{})
	}
	for _, tt := range []struct {
		name  string
		put   func(engine.Stores) error
		empty bool
	}{
		{"mail", func(s engine.Stores) error {
			_, err := s.Mailbox.AddAll(t.Context(), []storage.Envelope{{Recipients: []string{"ann"}, Body: []byte("{}")}})
			return err
		}, false},
		{"delivery", func(s engine.Stores) error {
			hooks, _ := s.Webhooks(storage.Computer{1})
			id, received, err := hooks.Reserve()
			return errors.Join(err, hooks.Add(t.Context(), storage.Delivery{ID: id, Received: received, Sealed: []byte("sealed")}))
		}, false},
		{"policy", func(s engine.Stores) error { return policy(s, 1, []byte("{}")) }, false},
		{"cleared policy", func(s engine.Stores) error { return errors.Join(policy(s, 1, []byte("{}")), policy(s, 2, nil)) }, true},
		{"DID", row("did/ann"), false},
		{"parcel", row("parcel/1"), false},
		{"counter", row("#count/1"), true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			eachLastingEngine(t, func(t *testing.T, c config.Config) {
				s, err := engine.Open(t.Context(), c, slog.New(slog.DiscardHandler))
				if err != nil {
					t.Fatal(err)
				}
				if err := errors.Join(tt.put(s), s.Close()); err != nil {
					t.Fatal(err)
				}
				wantEmpty(t, c, tt.empty)
			})
		})
	}
}
