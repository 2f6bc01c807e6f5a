package inbox

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"path/filepath"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
)

// indexID names the folder of the search index as the summary of no envelope. The delete of releases 10 to 12 thus removes it whole.
const indexID = "index"

// Shards is the number of files of the search index. They are many, so that a change of one message affects few others.
const Shards = 256

// Shard is a file of the search index, from 0 to Shards-1.
type Shard int

// ShardOf returns the shard for the id of an entry, or for the name of a sent copy.
func ShardOf(id string) Shard { return Shard(crc32.ChecksumIEEE([]byte(id)) % Shards) }

func (c Caches) indexFolder() string { return c.SummaryFile(Entry{ID: indexID}) }

// ShardFile returns the path of a shard.
func (c Caches) ShardFile(s Shard) string {
	return filepath.Join(c.indexFolder(), fmt.Sprintf("%02x", s))
}

// KeepShard is like KeepSummary for a shard that is made from the files in sources. Without sources, it removes the shard.
func (c Caches) KeepShard(s Shard, sealed []byte, sources []string) {
	if len(sources) == 0 {
		owned.RemoveAll(c.ShardFile(s))
		return
	}
	owned.Mkdir(c.in.path(sendersFolder))
	owned.Mkdir(c.indexFolder())
	keepCache(c.ShardFile(s), sealed, sources...)
}

// Unindex calls remove, which deletes the messages with these ids, and durably removes their shards. It needs no free space.
func (in Inbox) Unindex(ids []string, remove func() error) error {
	shards := map[Shard]bool{}
	for _, id := range ids {
		shards[ShardOf(id)] = true
	}
	// The first removal makes room, and holds after a kill. The second finds the shards that a page has written meanwhile.
	errBefore := in.Caches().removeShards(shards)
	return cmp.Or(remove(), in.Caches().removeShards(shards), errBefore)
}

func (c Caches) removeShards(shards map[Shard]bool) (err error) {
	removed := false
	for s := range shards {
		if path := c.ShardFile(s); paths.Exists(path) {
			removed = true
			err = cmp.Or(err, owned.RemoveAll(path))
		}
	}
	if !removed {
		return nil
	}
	return cmp.Or(err, paths.SyncFolder(c.indexFolder()))
}
