package inbox

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
	"github.com/holdmail/holdmail/storage/durable"
)

// claimedFile lists the ids of all parts that letters have claimed. A copy of one is not saved, and belongs to no letter.
const claimedFile = "claimed"

// claimedIDs is the content of claimedFile. The zero value has read none of it.
type claimedIDs struct {
	has  map[string]bool
	file growingFile
}

// update reads what has been added to the file, which may be missing.
func (c *claimedIDs) update(in Inbox) error {
	if c.has == nil {
		c.has = map[string]bool{}
	}
	added, err := c.file.added(in.path(claimedFile))
	for id := range strings.FieldsSeq(added) {
		c.has[id] = true
	}
	return err
}

// growingFile reads a file to which lines are only added.
type growingFile struct {
	read int64 // bytes
}

// added returns the last line of the previous call and all that follows it. A missing file is empty.
func (g *growingFile) added(path string) (string, error) {
	f, err := durable.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	added, err := io.ReadAll(io.NewSectionReader(f, g.read, math.MaxInt64-g.read))
	g.read += int64(max(0, bytes.LastIndexByte(added, '\n'))) // another process may still be writing the last line
	return string(added), err
}

// add adds to the file the parts that it lacks.
func (c *claimedIDs) add(in Inbox, parts partSet) error {
	if len(parts) == 0 {
		return nil
	}
	if err := c.update(in); err != nil {
		return err
	}
	var lines []byte
	for id := range parts {
		if !c.has[id] {
			lines = append(lines, "\n"+id...) // a full disk may have cut the line before
		}
	}
	if len(lines) == 0 {
		return nil
	}
	f, err := owned.OpenFile(in.path(claimedFile), os.O_WRONLY|os.O_APPEND)
	if err != nil {
		return err
	}
	_, err = f.Write(lines)
	return cmp.Or(err, f.Sync(), f.Close())
}
