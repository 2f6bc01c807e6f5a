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

func (in Inbox) indexFolder() string { return in.SummaryFile(Entry{ID: indexID}) }

// ShardFile returns the path of a shard.
func (in Inbox) ShardFile(s Shard) string {
	return filepath.Join(in.indexFolder(), fmt.Sprintf("%02x", s))
}

// KeepShard is like KeepSummary for a shard that is made from the files in sources. Without sources, it removes the shard.
func (in Inbox) KeepShard(s Shard, sealed []byte, sources []string) {
	if len(sources) == 0 {
		owned.RemoveAll(in.ShardFile(s))
		return
	}
	owned.Mkdir(in.path(sendersFolder))
	owned.Mkdir(in.indexFolder())
	keepCache(in.ShardFile(s), sealed, sources...)
}

// Unindex calls remove, which deletes the messages with these ids, and durably removes their shards. It needs no free space.
func (in Inbox) Unindex(ids []string, remove func() error) error {
	shards := map[Shard]bool{}
	for _, id := range ids {
		shards[ShardOf(id)] = true
	}
	// The first removal makes room, and holds after a kill. The second finds the shards that a page has written meanwhile.
	errBefore := in.removeShards(shards)
	return cmp.Or(remove(), in.removeShards(shards), errBefore)
}

func (in Inbox) removeShards(shards map[Shard]bool) (err error) {
	removed := false
	for s := range shards {
		if path := in.ShardFile(s); paths.Exists(path) {
			removed = true
			err = cmp.Or(err, owned.RemoveAll(path))
		}
	}
	if !removed {
		return nil
	}
	return cmp.Or(err, paths.SyncFolder(in.indexFolder()))
}
