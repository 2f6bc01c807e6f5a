package opening

import (
	"fmt"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

// Shard returns the text of KeepShard. It returns "" for a shard that is missing, damaged, larger than maxBytes, or of another
// identity or version.
func (o *Opener) Shard(s inbox.Shard, version string, maxBytes int64) string {
	sealed, _ := readFile(o.Inbox.Caches().ShardFile(s), maxBytes) // a missing shard is one that does not open
	text, _ := didcrypt.OpenCache(sealed, o.Secrets[0], shardName(s, version))
	return string(text)
}

// KeepShard seals a text, and passes it to Caches.KeepShard.
func (o *Opener) KeepShard(s inbox.Shard, version string, text []byte, sources []string) {
	if sealed, err := didcrypt.SealCache(text, o.Secrets[0], shardName(s, version)); err == nil {
		o.Inbox.Caches().KeepShard(s, sealed, sources)
	}
}

func shardName(s inbox.Shard, version string) string { return fmt.Sprintf("shard %d %s", s, version) }
