package owners_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
)

const (
	ann       = did.ID("did:cid:ann")
	bob       = did.ID("did:cid:bob")
	peerShort = did.ID("did:peer:4zQmSxwE7zQY8wJVpBcK4dh7y7PZHpuoJ2NnuQFMjngCiVrv")
	peerLong  = peerShort + ":z1"
)

func TestParse(t *testing.T) {
	l, err := owners.Parse([]byte("# friends\n\n did:cid:ann\thttps://ntfy.sh/ann?up=1 \r\n" + string(peerLong)))
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[did.ID]bool{ann: true, bob: false, peerShort: true, peerLong: true} {
		if l.Keeps(id) != want || l.Names(id) != want {
			t.Errorf("%s: Keeps %v, Names %v, want %v", id, l.Keeps(id), l.Names(id), want)
		}
	}
	if l.URL(string(ann)) != "https://ntfy.sh/ann?up=1" || l.URL(string(bob)) != "" || l.Len() != 2 {
		t.Errorf("URLs %q, %q of %d owners", l.URL(string(ann)), l.URL(string(bob)), l.Len())
	}
	if l, err = owners.Parse([]byte("did:cid:ann\n*\n")); err != nil || !l.Keeps(bob) || l.Names(bob) || !l.Names(ann) {
		t.Errorf("* must stand for everyone, and name only ann: %+v, %v", l, err)
	}
}

func TestParseRefuses(t *testing.T) {
	for _, line := range []string{
		"ann", "did:cid:ann#key-1", "did:cid:ann, did:cid:bob", "did:cid:ann did:cid:bob", "did:cid:ann ftp://x/", "did:cid:ann https://",
		"* https://ntfy.sh/all", "did:cid:ann https://ntfy.sh/a b", "did:cid:ann https://ntfy.sh/" + strings.Repeat("a", 2048),
	} {
		if _, err := owners.Parse([]byte("*\n" + line)); err == nil || !strings.HasPrefix(err.Error(), "line 2: ") {
			t.Errorf("%q: %v, want an error for line 2", line, err)
		}
	}
}

func TestFileIsReadAgainWhenItChanges(t *testing.T) {
	path := filepath.Join(t.TempDir(), "owners")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	log := slog.New(slog.DiscardHandler)
	if _, err := owners.OpenFile(path, log); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("OpenFile without a file = %v", err)
	}
	write("did:cid:ann\n")
	synctest.Test(t, func(t *testing.T) {
		f, err := owners.OpenFile(path, log)
		if err != nil {
			t.Fatal(err)
		}
		check := func(step string, keepsAnn, keepsBob bool) {
			t.Helper()
			time.Sleep(time.Second)
			if l := f.List(); l.Keeps(ann) != keepsAnn || l.Keeps(bob) != keepsBob {
				t.Errorf("%s: keeps ann %v, bob %v; want %v, %v", step, l.Keeps(ann), l.Keeps(bob), keepsAnn, keepsBob)
			}
		}
		check("at first", true, false)
		if err := owners.Allow(path, string(bob), ""); err != nil {
			t.Fatal(err)
		}
		check("with bob", true, true)
		write("nonsense")
		check("with an invalid file", true, true)
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		check("without a file", true, true)
		write("")
		check("with an empty file", false, false)
	})
}

func TestConcurrentEditsAreAllKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "owners")
	var g sync.WaitGroup
	for c := range 20 {
		g.Go(func() {
			if err := owners.Allow(path, "did:cid:"+string(rune('a'+c)), ""); err != nil {
				t.Error(err)
			}
		})
	}
	g.Wait()
	text, err := owners.ReadFile(path)
	if l, _ := owners.Parse(text); err != nil || l.Len() != 20 {
		t.Errorf("the file has %d owners, %v; want 20:\n%s", l.Len(), err, text)
	}
}

func TestAllowChangesTheURL(t *testing.T) {
	path := filepath.Join(t.TempDir(), "owners")
	for _, step := range []struct{ owner, url, want string }{
		{string(ann), "", "did:cid:ann\n"},
		{string(ann), "http://192.168.1.2:8123/api/webhook/x", "did:cid:ann http://192.168.1.2:8123/api/webhook/x\n"},
		{string(ann), "", "did:cid:ann http://192.168.1.2:8123/api/webhook/x\n"},
		{string(ann), "https://ntfy.sh/x", "did:cid:ann https://ntfy.sh/x\n"},
	} {
		if err := owners.Allow(path, step.owner, step.url); err != nil {
			t.Fatal(err)
		}
		if text, err := os.ReadFile(path); err != nil || string(text) != step.want {
			t.Errorf("the file is %q, %v; want %q", text, err, step.want)
		}
	}
	for _, bad := range [][2]string{{"", ""}, {"# x", ""}, {"did:cid:a\ndid:cid:b", ""}, {"did:cid:a", "https://x/\n*"}} {
		if err := owners.Allow(path, bad[0], bad[1]); err == nil {
			t.Errorf("Allow(%q, %q) succeeded", bad[0], bad[1])
		}
	}
}
