package opening

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
)

func TestStrangersCannotFillTheDiskWithSmallFiles(t *testing.T) {
	o := Opener{Folder: t.TempDir(), ofStrangers: 1000 - 5, countedFrom: time.Now()}
	stranger, contact := Message{}, Message{Contact: "ann"}
	want := func(what string, l Message, from, to int, saves bool, listed, inFolder int) {
		t.Helper()
		var files []didcrypt.Attachment
		for n := from; n < to; n++ {
			files = append(files, didcrypt.Attachment{Filename: fmt.Sprint(n, ".jpg"), Content: fmt.Append(nil, n)})
		}
		err := o.attach(&l, inbox.Entry{}, files, nil, saves)
		saved, _ := filepath.Glob(filepath.Join(o.Folder, "*.jpg")) // Wine keeps the mark of a download in a second file
		if err != nil || len(l.Attachments) != listed || l.Omitted != len(files)-listed || len(saved) != inFolder {
			t.Errorf("%s: %d are listed, %d omitted and %d in the folder, %v; want %d listed and %d in the folder",
				what, len(l.Attachments), l.Omitted, len(saved), err, listed, inFolder)
		}
	}
	want("new files", stranger, 10, 13, true, 3, 3)
	want("the same again", stranger, 10, 13, true, 3, 3)
	want("files that stay removed", stranger, 20, 30, false, 10, 3)
	want("up to the limit", stranger, 13, 20, true, 2, 5)
	want("saved files beyond the limit", stranger, 0, 20, true, 5, 5)
	want("a contact's files", contact, 0, 105, true, 100, 100)
	o.AllFiles = true
	want("on request", stranger, 0, 105, true, 105, 105)
	o.AllFiles, o.countedFrom = false, o.countedFrom.Add(-2*time.Hour)
	want("two hours later", stranger, 10, 120, true, 100, 110)
}
