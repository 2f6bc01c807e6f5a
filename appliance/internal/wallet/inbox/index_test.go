package inbox_test

import (
	"os"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

func TestNoShardOutlastsADeletion(t *testing.T) {
	in := inbox.Inbox(t.TempDir())
	save(t, in, "a")
	wantNew(t, in, "a", 0)
	seen, err := in.Seen()
	if err != nil {
		t.Fatal(err)
	}
	shard := inbox.ShardOf(seen[0].ID)
	keep := func() { in.Caches().KeepShard(shard, []byte("sealed"), []string{seen[0].Path}) }
	wantShard := func(when string, want bool) {
		t.Helper()
		if got := paths.Exists(in.Caches().ShardFile(shard)); got != want {
			t.Errorf("%s, the shard exists: %v, want %v", when, got, want)
		}
	}
	keep()
	in.Prune()
	wantShard("at first", true)
	_, err = in.Delete(t.Context(), seen, linksOf(func(inbox.Entry) [][]didcrypt.PartLink {
		wantShard("before the envelope goes", false)
		keep()
		return nil
	}))
	if err != nil {
		t.Fatal(err)
	}
	wantShard("after a write during the deletion", false)
	keep()
	wantShard("after a late write", false)
	if err := os.WriteFile(seen[0].Path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	keep()
	wantShard("for an emptied envelope", false)
}
