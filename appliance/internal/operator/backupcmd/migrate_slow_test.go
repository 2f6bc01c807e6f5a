//go:build slow

package backupcmd

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

func TestAMigrationKnowsThatTheRelaysMailIsStillInDatabaseZero(t *testing.T) {
	server := redistest.New(t)
	server.Start(t)
	server.Do(t, "HSET", "holdmail:store", "secret", "any", "instead of 5", "0")
	c := config.Config{RedisURL: server.URL + "?db=5"}
	_, warned := wallettest.Printed(t, func() error {
		_, _, err := Migrate{From: c.RedisURL, To: t.TempDir()}.places(t.Context(), c)
		return err
	})
	m := Migrate{From: t.TempDir(), To: "redis"}
	_, to, err := m.places(t.Context(), c)
	must(t, err)
	wallettest.WantSaid(t, warned, "still have their mail in "+to.Redis+"\n")

	server.Kill(t)
	_, _, err = m.places(t.Context(), c)
	wallettest.WantError(t, err, "run this again")
}
