package inboxcmd

import (
	"archive/zip"
	"bytes"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/internal/base/contentid"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/receiving"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

const photo = "\xff\xd8\xff and the rest of a photo"

func withAttachment(a didcrypt.Attachment) func(*didcrypt.Message) {
	return func(m *didcrypt.Message) { m.Attachments = append(m.Attachments, a) }
}

func TestAFileIsOfferedOnceItsLastPartHasCome(t *testing.T) {
	o := newOwner(t)
	parts, attachment := wallettest.InParts(t, o.DID(), "a.jpg", []byte(photo), 20)
	o.save(parts[0])
	wallettest.Ask[none](t, o.page, "fetch", none{})
	o.awaitNotice("1 MB of parts of files wait")
	want(t, "list", o.list(""), "")

	id := o.get(anonymous, "look", withAttachment(attachment))
	want(t, "problem", strings.HasPrefix(o.open(id).Files[0].Problem, "it is incomplete"), true)
	res, _ := wallettest.Post(t, o.page, "file", fileQuery{ID: id})
	want(t, "status of the download", res.StatusCode, http.StatusConflict)
	o.change("mark", id)

	o.save(parts[1])
	wallettest.Ask[none](t, o.page, "fetch", none{})
	want(t, "list", o.list(""), "look#1*")
	want(t, "file", o.open(id).Files[0], file{Name: "a.jpg", SaveAs: "a.jpg", Bytes: int64(len(photo)), Picture: "image/jpeg"})
	_, body := wallettest.Post(t, o.page, "file", fileQuery{ID: id})
	want(t, "download", string(body), photo)
	o.change("mark", id)
	want(t, "list", o.list(""), "look#1")
}

func TestAWrongPartAbortsTheDownload(t *testing.T) {
	o := newOwner(t)
	parts, attachment := wallettest.InParts(t, o.DID(), "a.jpg", []byte(photo), 20)
	attachment.Links[1] = wallettest.PartLink(parts[1], maxPictureBytes)
	o.save(parts[0])
	o.save(parts[1])
	id := o.get(anonymous, "look", withAttachment(attachment))
	want(t, "picture", o.open(id).Files[0].Picture, "")
	wallettest.WantSaid(t, o.open(id).Files[0].Unshown, "larger than 16 MiB")
	for call, warning := range map[string]string{"file": "a.jpg is not downloaded", "zip": "because of the file a.jpg"} {
		request, err := http.NewRequest(http.MethodPost, o.page.URL+call, strings.NewReader(`{"id":"`+id+`","indexes":[0]}`))
		must(t, err)
		request.Header.Set("Authorization", "Bearer "+o.page.Secret)
		res, err := http.DefaultClient.Do(request)
		must(t, err)
		_, err = io.ReadAll(res.Body)
		res.Body.Close()
		want(t, call, err, io.ErrUnexpectedEOF)
		o.awaitNotice(warning + ": it is incomplete, because part 2 of 2 is damaged")
	}
}

func TestAZIPHasHarmlessNamesThatDifferOnEachDisk(t *testing.T) {
	o := newOwner(t)
	parts, attachment := wallettest.InParts(t, o.DID(), "a.jpg", []byte(photo), 20)
	o.save(parts[0])
	o.save(parts[1])
	files, indexes := []func(*didcrypt.Message){withAttachment(attachment)}, []uint{0}
	for _, name := range []string{"a-2.jpg", "../A.JPG", `C:\nul.txt`, "é", "e\u0301", ""} {
		indexes, files = append(indexes, uint(len(files))), append(files, withFile(name, photo))
	}
	_, body := wallettest.Post(t, o.page, "zip", filesQuery{o.get(anonymous, "", files...), indexes})
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	must(t, err)
	var names []string
	for _, f := range archive.File {
		content, err := fs.ReadFile(archive, f.Name)
		must(t, err)
		want(t, f.Name, string(content), photo)
		names = append(names, f.Name)
	}
	want(t, "names", strings.Join(names, " "), "a.jpg a-2.jpg A-3.JPG _nul.txt é e\u0301-2 attachment")
}

func TestDeletingAnUnopenedMessageLeavesNoPart(t *testing.T) {
	o := newOwner(t)
	parts, attachment := wallettest.InParts(t, o.DID(), "a.jpg", []byte(photo), 100)
	o.save(parts[0])
	o.change("delete", o.get(anonymous, "look", withAttachment(attachment)))
	left, err := filepath.Glob(filepath.Join(string(o.mail), "[ps]*", "*-*"))
	must(t, err)
	want(t, "files", strings.Join(left, " "), "")
}

func TestAPartThatAnOlderReleaseHasSavedGetsNoRow(t *testing.T) {
	var attachment didcrypt.Attachment
	o := newOwner(t, func(f *receiving.FetchFlags) {
		owner, err := identity.Open(f.Identity)
		must(t, err)
		var parts []string
		parts, attachment = wallettest.InParts(t, owner.DID(), "a.jpg", []byte(photo), 100)
		fresh := filepath.Join(wallet.MailOf(f.Identity), "new")
		must(t, os.MkdirAll(fresh, 0o700))
		must(t, os.WriteFile(filepath.Join(fresh, contentid.Of(attachment.Parts()[0].Digest)), []byte(parts[0]), 0o600))
	})
	id := o.get(anonymous, "look", withAttachment(attachment))
	want(t, "list", o.list(""), "look*")
	want(t, "problem", o.open(id).Files[0].Problem, "")
}

func TestAFileThatTheMessageLacksIsAnError(t *testing.T) {
	o := newOwner(t)
	id := o.get(anonymous, "look", withFile("a.jpg", photo))
	res, body := wallettest.Post(t, o.page, "zip", filesQuery{id, []uint{0, 1}})
	want(t, "status", res.StatusCode, http.StatusConflict)
	wallettest.WantSaid(t, string(body), "the message has no such file")
}
