package receiving

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// packedFolder returns the attachment for a folder with one empty file.
func packedFolder(t *testing.T, file string) didcrypt.Attachment {
	var packed bytes.Buffer
	w := zip.NewWriter(&packed)
	_, err := w.Create(file)
	must(t, err)
	must(t, w.Close())
	return didcrypt.Attachment{Filename: "trip.zip", Format: didcrypt.FolderFormat, Content: packed.Bytes()}
}

func TestOnlyASafeFolderOfAContactIsUnpacked(t *testing.T) {
	r := newReader(t)
	ann, plain := r.meet("ann"), packedFolder(t, "a")
	plain.Format = ""
	r.get(ann, "safe", with(packedFolder(t, "a")))
	r.get(ann, "unsafe", with(packedFolder(t, "../a")))
	r.get(nil, "anonymous", with(packedFolder(t, "a")))
	r.get(ann, "plain", with(plain))
	for _, arguments := range []string{"", "--all", "1 2 3 4"} {
		stdout, _ := r.read(t, arguments)
		wantCount(t, stdout, "Folder: "+filepath.Join(r.mail(), "files", "1", "trip")+" (", 1)
		wantCount(t, stdout, `Not unpacked: the name "../a" is not a path inside the folder`, 1)
		wantCount(t, stdout, "Not unpacked: the sender is not a proved contact", 1)
		wantCount(t, stdout, "Not unpacked", 2)
		r.wantNames(t, "files/*/*", 4)
		r.wantNames(t, "files/*/trip.zip", 3)
		r.wantNames(t, "files/1/trip/a", 1)
	}
	r.delete(t, 1, 2, 3, 4)
	r.wantEmpty(t)
}

func TestASavedZIPIsUnpackedOnlyByItsNumber(t *testing.T) {
	r := newReader(t)
	attachment := packedFolder(t, "a")
	r.get(r.meet("ann"), "trip", with(attachment))
	r.put("files/1/trip.zip", attachment.Content)
	stdout, _ := r.read(t, "")
	wantCount(t, stdout, `Not unpacked: "holdmail read 1" unpacks it`, 1)
	r.read(t, "--all --json")
	r.wantNames(t, "files/1/*", 1)
	r.read(t, "1")
	stdout, _ = r.read(t, "--all --json")
	wantCount(t, stdout, `trip","folder":true`, 1)
}

func TestALatePartCompletesAFolder(t *testing.T) {
	r := newReader(t)
	parts, attachment := wallettest.InParts(t, r.DID(), "trip.zip", packedFolder(t, "a").Content, 50)
	attachment.Format = didcrypt.FolderFormat
	r.save(parts[1:]...)
	r.get(r.meet("ann"), "trip", with(attachment))
	r.read(t, "")
	r.wantNames(t, "files/1/*", 0)
	r.save(parts[0])
	r.read(t, "")
	r.wantNames(t, "files/1/trip/a", 1)
}

func TestDeleteRemovesOnlyTheFilesThatAreAsTheyWereSaved(t *testing.T) {
	r := newReader(t)
	parts, large := r.upload()
	otherParts, other := r.upload()
	small := func(name string) didcrypt.Attachment {
		return didcrypt.Attachment{Filename: name, Content: []byte("text")}
	}
	r.save(append(slices.Concat(parts, otherParts), r.letterWith(large, other, small("edited"), small("same"), small("renamed")))...)
	r.read(t, "")
	r.put("files/1/edited", []byte("TEXT"))
	r.put("files/1/own", nil)
	must(t, os.Rename(r.files("files/1/renamed")[0], r.files("files/1")[0]+"/kept"))
	r.put("files/1/scan.pdf", []byte(strings.ToUpper(scan)))
	r.read(t, "1") // this saves the three again
	entries, err := inbox.Inbox(r.mail()).Seen()
	must(t, err)
	r.delete(t, 1)
	var said string
	inbox.Inbox(r.mail()).Files().TellOfKept(entries, func(format string, args ...any) { said = fmt.Sprintf(format, args...) })
	wallettest.WantSaid(t, said, `: "edited", "kept", "own", "scan.pdf"`)
	r.wantNames(t, "files/1/*", 4)
}
