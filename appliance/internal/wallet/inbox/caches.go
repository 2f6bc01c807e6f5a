package inbox

import (
	"cmp"
	"io/fs"
	"os"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
)

const summarySuffix = ".summary"

// Caches keeps the summaries and the search index, which can be made anew.
type Caches struct{ in Inbox }

// Caches returns the caches of the inbox.
func (in Inbox) Caches() Caches { return Caches{in} }

// SummaryFile returns the path of an entry's summary. It is among the senders' keys, so that each release's Delete removes it.
func (c Caches) SummaryFile(e Entry) string { return c.in.path(sendersFolder, e.ID+summarySuffix) }

// KeepSummary replaces the summary of an entry, if it can. It syncs nothing, so a reader must detect a damaged one.
func (c Caches) KeepSummary(e Entry, sealed []byte) {
	owned.Mkdir(c.in.path(sendersFolder))
	keepCache(c.SummaryFile(e), sealed, e.Path)
}

// keepCache replaces a file that is made from the envelopes in sources. It leaves no file if one of them is gone or emptied.
func keepCache(path string, sealed []byte, sources ...string) {
	owned.RemoveAll(path)
	f, err := owned.OpenFile(path, os.O_WRONLY|os.O_EXCL)
	if err != nil {
		return
	}
	// A deletion removes the cache after the envelope. So either that is gone by now, or the deletion will find this file.
	if slices.ContainsFunc(sources, isGoneOrEmpty) {
		err = fs.ErrNotExist
	} else {
		_, err = f.Write(sealed)
	}
	if cmp.Or(err, f.Close()) != nil {
		owned.RemoveAll(path)
	}
}

func isGoneOrEmpty(path string) bool {
	stat, err := os.Lstat(path)
	return err != nil || stat.Size() == 0
}
