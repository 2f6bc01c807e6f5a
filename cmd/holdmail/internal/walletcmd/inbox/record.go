package inbox

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/uuid"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/owned"
)

// recordFile lists the names that were ever in seen/. A message that the user has deleted thus keeps its number, and
// with it its folder of attachments, and a late copy does not bring it back.
const recordFile = "shown"

// recorded returns the entries in recordFile. Their files may be gone.
func (in Inbox) recorded() (entries []Entry, err error) {
	text, err := os.ReadFile(in.path(recordFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for name := range strings.FieldsSeq(string(text)) {
		if e, ok := in.parseSeen(name); ok && uuid.Validate(e.ID) == nil {
			entries = append(entries, e)
		}
	}
	return entries, err
}

// record adds to recordFile the entries of seen/ that are not among recorded. It first makes their move durable: one
// that is recorded, and back in new/ after a crash, would be deleted as a copy.
func (in Inbox) record(recorded []Entry) error {
	seen, err := in.Seen()
	if err := cmp.Or(err, in.syncNames()); err != nil {
		return err
	}
	known := make(map[string]bool, len(recorded))
	for _, e := range recorded {
		known[e.ID] = true
	}
	var names []byte
	for _, e := range seen {
		if !known[e.ID] {
			names = append(names, "\n"+filepath.Base(e.SeenAt)...) // a full disk may have cut the line before
		}
	}
	f, err := owned.OpenFile(in.path(recordFile), os.O_WRONLY|os.O_APPEND)
	if err != nil {
		return err
	}
	_, err = f.Write(names)
	return cmp.Or(err, f.Close())
}

// syncNames makes the name of each entry durable, in seen/ or in new/.
func (in Inbox) syncNames() error {
	if err := paths.SyncFolder(in.path(seenFolder)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return paths.SyncFolder(in.path(newFolder))
}
