package inbox

import (
	"cmp"
	"os"

	"github.com/holdmail/holdmail/appliance/internal/cli/owned"
)

const summarySuffix = ".summary"

// SummaryFile returns the path of an entry's summary. It is among the senders' keys, so that each release's Delete removes it.
func (in Inbox) SummaryFile(e Entry) string { return in.path(sendersFolder, e.ID+summarySuffix) }

// KeepSummary replaces the summary of an entry, if it can. It syncs nothing, so a reader must detect a damaged one.
func (in Inbox) KeepSummary(e Entry, sealed []byte) {
	path := in.SummaryFile(e)
	owned.Mkdir(in.path(sendersFolder))
	owned.RemoveAll(path)
	f, err := owned.OpenFile(path, os.O_WRONLY|os.O_EXCL)
	if err != nil {
		return
	}
	// Delete removes the envelope first. So either that is gone by now, or Delete will find this file.
	if _, err = os.Lstat(e.Path); err == nil {
		_, err = f.Write(sealed)
	}
	if cmp.Or(err, f.Close()) != nil {
		owned.RemoveAll(path)
	}
}
