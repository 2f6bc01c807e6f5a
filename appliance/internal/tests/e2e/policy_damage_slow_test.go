//go:build slow

package e2e

import (
	"testing"

	"github.com/holdmail/holdmail/storage"
)

func TestAnOwnerReplacesADamagedPolicyInRedis(t *testing.T) {
	t.Parallel()
	for name, hashes := range map[string][]string{
		"the document":            {"holdmail:policies:documents"},
		"the revision and source": {"holdmail:policies:documents", "holdmail:policies"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startRedis(t)
			o := newPolicyOwner(t, startRelay(t, "ARCHON_DIDCOMM_DB=redis", "ARCHON_REDIS_URL="+server.URL))
			o.recoverFrom(t, func() {
				for _, hash := range hashes {
					server.Do(t, "HSET", hash, storage.NameOf("").String()+storage.NameOf(o.did).String(), "{damaged")
				}
			})
		})
	}
}
