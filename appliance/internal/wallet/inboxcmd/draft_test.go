package inboxcmd

import (
	"archive/zip"
	"bytes"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/folder"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sent"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestFilesAndFoldersArriveWithTheirTimes(t *testing.T) {
	o := newOwner(t)
	ben := o.meet("ben")
	const then = 1_600_000_001_999
	sum := func(content string) uint32 { return crc32.ChecksumIEEE([]byte(content)) }
	d := draft{Contact: "ben", Files: []draftFile{{"dated", 1, then}, {"undated", 1, 0}}, Folders: []draftFolder{
		{"Été", then, []draftEntry{{"z", false, 2, sum("zz"), then}, {"sub", true, 4096, 0, then}, {"sub/empty", false, 0, 0, then}, {"a", false, 3, sum("aaa"), then}}},
		{Name: "void"},
	}}
	token := wallettest.Ask[ticket](t, o.page, "prepare", d).Token
	if got := o.submit(token, strings.NewReader("12zzaaa")); got.State != sent.Sent {
		t.Fatalf("the outcome is %+v", got)
	}
	var got []string
	for _, a := range (<-ben.got).Attachments {
		got = append(got, fmt.Sprint(a.Filename, " ", max(a.Modified.Unix(), 0)))
		if a.Format != didcrypt.FolderFormat {
			continue
		}
		archive, err := zip.NewReader(bytes.NewReader(a.Content), int64(len(a.Content)))
		must(t, err)
		for _, f := range archive.File {
			content, _ := fs.ReadFile(archive, f.Name)
			got = append(got, fmt.Sprintf("%s=%s %d", f.Name, content, f.Modified.Unix()))
		}
	}
	want(t, "attachments", strings.Join(got, ", "), "dated 1600000001, undated 0, Été.zip 1600000001, "+
		"z=zz 1600000001, sub/= 1600000001, sub/empty= 1600000001, a=aaa 1600000001, void.zip 0")
}

func TestAnUnfitFolderIsRefusedBeforeAnyFileMoves(t *testing.T) {
	o := newOwner(t)
	o.meet("ben").hasForm.Store(true)
	keys, err := os.Stat(o.flags.Identity)
	must(t, err)
	for reason, entries := range map[string][]draftEntry{
		`"../a" is not a path inside`: {{Path: "../a"}},
		`"/a" is not a path inside`:   {{Path: "/a"}},
		`"a" twice`:                   {{Path: "a"}, {Path: "a", IsFolder: true}},
		`lacks the folder of "a/b"`:   {{Path: "a"}, {Path: "a/b"}},
		"32 levels":                   {{Path: strings.Repeat("a/", folder.MaxLevels) + "a"}},
		"20,000 files":                make([]draftEntry, folder.MaxEntries+1),
		"has your secret keys":        {{Path: "a", IsFolder: true}, {Path: "a/" + keys.Name(), Bytes: uint(keys.Size())}},
		"too large":                   {{Path: "a", Bytes: math.MaxUint}, {Path: "b", Bytes: math.MaxUint}},
	} {
		got := wallettest.Ask[ticket](t, o.page, "prepare", draft{Contact: "ben", Folders: []draftFolder{{Name: "f", Entries: entries}}})
		wallettest.WantSaid(t, got.Refusal, reason)
	}
}

func TestAFolderThatSomeSystemsCannotUnpackGetsAWarning(t *testing.T) {
	o := newOwner(t)
	o.meet("ben")
	want(t, "state", o.send(draft{Contact: "ben", Folders: []draftFolder{{Name: "f", Entries: []draftEntry{{Path: "a?"}}}}}), sent.Sent)
	o.awaitNotice(`the name "a?" is forbidden on Windows`)
}
