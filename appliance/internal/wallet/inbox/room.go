package inbox

import (
	"errors"
	"io/fs"
	"math"
	"path/filepath"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
)

const (
	// maxReserve limits the tenth of a disk that strangers cannot fill.
	maxReserve = 1 << 30
	// FileOverhead is what a file may take beyond its bytes, with its name, its folder and its marks.
	FileOverhead = 16 << 10
)

// Room is how many bytes may still be written to a disk.
type Room struct {
	Free  int64 // for the mail of contacts
	Spare int64 // for that of strangers; it is negative if the reserve is in use
}

// RoomAt returns the room in a folder, which need not exist. A disk that does not tell has no limit.
func RoomAt(folder string) Room {
	free, size, err := boltfile.SpaceAt(folder)
	switch parent := filepath.Dir(folder); {
	case errors.Is(err, fs.ErrNotExist) && parent != folder:
		return RoomAt(parent)
	case size == 0:
		return Room{math.MaxInt64 / 2, math.MaxInt64 / 2}
	}
	return Room{free, free - min(size/10, maxReserve)}
}

// CostOf returns the room that a stranger's envelope needs, with the files that are saved from it.
func CostOf(envelopeBytes int64) int64 { return 2 * (envelopeBytes + FileOverhead) }
