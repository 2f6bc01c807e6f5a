package receiving

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/inbox"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
)

func withNamesakes(m *didcrypt.Message) {
	m.Attachments = []didcrypt.Attachment{{Filename: "a.txt", Content: []byte("one")}, {Filename: "a.txt", Content: []byte("two")}}
}

func TestWhichReadsSaveARemovedAttachment(t *testing.T) {
	for arguments, want := range map[string]bool{
		"--all": false, "--last 1": false, "ann": false,
		"1": true, "--after 0": true, "--all --json": true, "ann --json": true, "--all --attachments .": true,
	} {
		t.Run(arguments, func(t *testing.T) {
			r := newReader(t)
			r.get(r.meet("ann"), "files", withNamesakes)
			r.read(t, "")
			t.Chdir(filepath.Join(r.mail(), "files", "1"))
			must(t, os.Remove("a.txt"))
			stdout, _ := r.read(t, arguments)
			wantCount(t, stdout, "a-2.txt", 1)
			if got := paths.Exists("a.txt"); got != want || strings.Contains(stdout, `"holdmail read 1" saves it`) == want {
				t.Errorf("saved = %v, want %v, and a hint only otherwise:\n%s", got, want, stdout)
			}
		})
	}
}

func TestAMessageThatOpensLateSavesItsAttachments(t *testing.T) {
	r := newReader(t)
	r.get(nil, "late", withNamesakes)
	in := inbox.Inbox(r.mail())
	must(t, in.ShowNew(t.Context(), func(e inbox.Entry) error { return in.Marks().SetUnopened(e, "") }))
	r.wantTexts(t, "--all", "late")
	if !paths.Exists(filepath.Join(r.mail(), "files", "1", "a.txt")) {
		t.Error("the attachment is not saved")
	}
}

func TestAConversationKeepsItsOrderInACopyOfTheFolder(t *testing.T) {
	r := newReader(t)
	ann := r.meet("ann")
	r.get(ann, "a")
	r.write(ann.DID(), sent.Copy{Text: "b"}, sent.Sent)
	r.get(ann, "c")
	r.read(t, "")
	t.Chdir(t.TempDir())
	must(t, os.CopyFS("copy", os.DirFS(r.mail())))
	r.wantTexts(t, "ann --mail copy", "a b c")
}

func TestAMessageThatNoReadRetriesSavesItsAttachmentsOnce(t *testing.T) {
	for first, later := range map[string]string{"": "--all", "--after 0": "ann"} {
		r := newReader(t)
		r.get(r.meet("ann"), "late", withNamesakes)
		r.wantTexts(t, first+" --max-answer 100", "")
		r.wantTexts(t, "", "")
		files := filepath.Join(r.mail(), "files")
		for _, want := range []bool{true, false} {
			r.wantTexts(t, later, "late")
			if got := paths.Exists(filepath.Join(files, "1", "a.txt")); got != want {
				t.Errorf("after read %s, saved = %v, want %v", later, got, want)
			}
			must(t, os.RemoveAll(files))
		}
	}
}
