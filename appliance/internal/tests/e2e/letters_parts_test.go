//go:build slow

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

// partedMail is a message with one file in parts, for a person at a relay with room.
type partedMail struct {
	relay *relay
	to    *penPal
	parts []string
	file  didcrypt.Attachment
}

func newPartedMail(t testing.TB, name string, content []byte) partedMail {
	u := partedMail{relay: startRelay(t, roomOfTheGuide()...)}
	u.to = newPenPal(t).at(t, u.relay.URL)
	u.parts, u.file = wallettest.InParts(t, u.to.DID, name, content, 512<<10)
	return u
}

func (u partedMail) post(t testing.TB, parts ...string) {
	t.Helper()
	c, err := client.New(u.relay.URL)
	for _, part := range parts {
		if err == nil {
			_, err = c.Deposit(t.Context(), []byte(part))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (u partedMail) postLetter(t testing.TB, more ...didcrypt.Attachment) {
	t.Helper()
	m := didcrypt.Basic("", u.to.DID, "the holiday", time.Now())
	m.Attachments = append([]didcrypt.Attachment{u.file}, more...)
	u.to.gets(t, u.relay, m, didcrypt.Secret{})
}

// namesIn returns the paths in the mail folder that match a pattern.
func (u partedMail) namesIn(pattern string) []string {
	found, _ := filepath.Glob(filepath.Join(u.to.path("identity.mail"), pattern)) // the patterns are valid
	return found
}

func TestAKilledReadLosesNoPartAndSavesNoHalfFile(t *testing.T) {
	t.Parallel()
	video := noiseOf(sized(20_000_000, 140_000_000))
	u := newPartedMail(t, "video.mp4", video)
	u.post(t, u.parts...)
	u.postLetter(t)
	for _, moment := range []string{"parts/*-*", "senders/*.parts/*", "files/.*"} {
		read := u.to.command("read", "--after", "0")
		if err := read.Start(); err != nil {
			t.Fatal(err)
		}
		for start := time.Now(); len(u.namesIn(moment))+len(u.namesIn("files/1/*")) == 0; time.Sleep(time.Millisecond) {
			if time.Since(start) > 3*time.Minute {
				t.Errorf("read has not come to %s", moment)
				break
			}
		}
		read.Process.Kill()
		read.Wait()
		for _, path := range u.namesIn("files/1/*") {
			if saved, _ := os.ReadFile(path); !bytes.Equal(saved, video) {
				t.Fatalf("after a kill at %s, %s has %d bytes, want all %d or no file", moment, path, len(saved), len(video))
			}
		}
	}
	l := u.to.reads(t, "the holiday", "--after", "0")[0]
	saved, err := os.ReadFile(l.Attachments[0].Path)
	if left := slices.Concat(u.namesIn("files/*"), u.namesIn("files/*/*"), u.namesIn("parts/*-*-*-*-????????????")); !bytes.Equal(saved, video) || len(left) != 2 {
		t.Errorf("got %d bytes, %v, and the files %q; want %d bytes in one file", len(saved), err, left, len(video))
	}
}

func TestAFullDiskLosesNoPartAndStillDeletes(t *testing.T) {
	t.Parallel()
	u := newPartedMail(t, "scan.pdf", noiseOf(2_000_000))
	disk := mountTmpfs(t)
	mail := []string{"--mail", filepath.Join(disk, "mail")}
	u.post(t, u.parts[0])
	u.postLetter(t)
	u.to.reads(t, "the holiday", mail...)
	other := noiseOf(1_000_000)
	u.parts, u.file = wallettest.InParts(t, u.to.DID, "other.pdf", other, 512<<10)
	u.post(t, u.parts[0])
	u.to.reads(t, "", mail...)

	filler := filepath.Join(disk, "filler")
	fill(t, filler)
	u.post(t, u.parts[1])
	u.to.reads(t, "", mail...)
	u.to.must(t, append([]string{"delete", "1"}, mail...)...)
	os.Remove(filler)
	u.postLetter(t)
	if saved, err := os.ReadFile(u.to.reads(t, "the holiday", mail...)[0].Attachments[0].Path); !bytes.Equal(saved, other) {
		t.Errorf("got %d bytes, %v; want the whole file", len(saved), err)
	}
}

func TestTwoComputersDoNotSplitAFile(t *testing.T) {
	t.Parallel()
	video := noiseOf(2_000_000)
	u := newPartedMail(t, "video.mp4", video)
	second := []string{"--mail", filepath.Join(t.TempDir(), "mail")}
	u.post(t, u.parts[:2]...)
	u.to.reads(t, "", second...)
	loose, _ := filepath.Glob(filepath.Join(second[1], "parts", "*-*-*"))
	for _, path := range loose {
		os.Remove(path) // a second download would bring it back
	}
	u.to.reads(t, "", second...)
	if again, _ := filepath.Glob(filepath.Join(second[1], "parts", "*-*-*")); len(loose) != 2 || len(again) != 0 {
		t.Errorf("two reads have saved %d and %d parts, want 2 and 0", len(loose), len(again))
	}
	u.post(t, u.parts[2:]...)
	u.postLetter(t)
	if saved, err := os.ReadFile(u.to.reads(t, "the holiday")[0].Attachments[0].Path); !bytes.Equal(saved, video) {
		t.Errorf("got %d bytes, %v; want the whole file", len(saved), err)
	}
	if rest := u.to.must(t, "fetch"); rest != "" {
		t.Errorf("the relay still has %.100s, want nothing", rest)
	}
}

func TestTheInboxOffersOnlyWholeFiles(t *testing.T) {
	t.Parallel()
	inEachBrowser(t, func(t *testing.T, browser string) {
		b := openTab(t, nil, browser)
		photo := append(phonePhoto(t, 400, 300), noiseOf(1_200_000)...)
		u := newPartedMail(t, "photo.jpg", photo)
		u.post(t, u.parts[1:]...)
		u.postLetter(t)
		b.openInbox(t, u.to)
		b.chooseRow(t, "the holiday")
		b.sees(t, "#files", "photo.jpg", "it is incomplete")
		b.finds(t, "document.querySelectorAll('#files button').length", "0")

		u.post(t, u.parts[0])
		b.do(t, "click", "#fetch")
		b.finds(t, "document.images[0]?.naturalWidth", "300") // the photo is upright
		b.do(t, "click", "#files button")
		eventually(t, time.Minute, func() (bool, string) {
			got, err := os.ReadFile(filepath.Join(b.downloads, "photo.jpg"))
			return bytes.Equal(got, photo), fmt.Sprintf("the download has %d bytes, %v", len(got), err)
		})

		last := slices.DeleteFunc(u.namesIn("senders/*.parts/*"), func(path string) bool {
			saved, _ := os.ReadFile(path)
			return string(saved) != u.parts[2]
		})
		if err := errors.Join(os.Truncate(last[0], 1000), os.Remove(filepath.Join(b.downloads, "photo.jpg"))); err != nil {
			t.Fatal(err)
		}
		b.do(t, "click", "#files button")
		b.sees(t, "#files", "incomplete, so nothing is saved")
		b.sees(t, "body", "part 3 of 3 is damaged")
		if saved, _ := os.ReadDir(b.downloads); len(saved) > 0 {
			t.Errorf("the browser has saved %v, want nothing", saved)
		}
	})
}

// BenchmarkReading140MB reports the peak RSS of read, and of the inbox with its fetch and the download.
func BenchmarkReading140MB(b *testing.B) {
	video := noiseOf(140_000_000)
	for b.Loop() {
		u := newPartedMail(b, "video.mp4", video)
		u.post(b, u.parts...)
		u.postLetter(b)
		link, page := u.to.inbox(b, "--keep", "--mail", b.TempDir())
		p := wallettest.OpenPage(b, link)
		wallettest.Post(b, p, "fetch", struct{}{})
		var rows []struct{ ID string }
		eventually(b, 3*time.Minute, func() (bool, string) {
			rows = wallettest.Ask[struct{ Rows []struct{ ID string } }](b, p, "state", map[string]int{"count": 1}).Rows
			return len(rows) > 0, "the inbox has no message"
		})
		if _, got := wallettest.Post(b, p, "file", rows[0]); !bytes.Equal(got, video) {
			b.Fatalf("the download has %d bytes, want %d", len(got), len(video))
		}
		b.ReportMetric(mebibytes(statusBytes(page.Process.Pid, "VmHWM")), "inbox-MiB")
		all := struct {
			ID      string
			Indexes []int
		}{rows[0].ID, []int{0}}
		if _, got := wallettest.Post(b, p, "zip", all); len(got) < len(video) {
			b.Fatalf("the ZIP has %d bytes, want more than %d", len(got), len(video))
		}
		b.ReportMetric(mebibytes(statusBytes(page.Process.Pid, "VmHWM")), "zip-MiB")

		read := u.to.follows(b)
		read.prints(b, "video.mp4 (140000000 bytes)")
		b.ReportMetric(mebibytes(statusBytes(read.Process.Pid, "VmHWM")), "read-MiB")
		b.ReportMetric(processorTime(b, read.Process.Pid).Seconds(), "read-s")
	}
}
