//go:build slow

package e2e

import (
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/e2e/internal/faultdisk"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
)

// TestPowerCutsLoseNoLetter cuts the power while read saves and prints a backlog. No envelope is ever incomplete, and
// from the moment of the acknowledgement the disk has all of them.
func TestPowerCutsLoseNoLetter(t *testing.T) {
	t.Parallel()
	const backlog = 100
	r, disk := startRelay(t), faultdisk.NewRecorded(t)
	bob := newPenPal(t).at(t, r.URL)
	bob.getsBacklog(t, r, "mail", backlog, 500)
	removals := make(chan int, 1)
	var first sync.Once
	proxy := proxytest.To(r.URL)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if strings.HasSuffix(req.URL.Path, "/remove") {
			first.Do(func() { removals <- disk.Now() })
		}
		proxy.ServeHTTP(w, req)
	}))
	defer front.Close()
	start, mail, copied := disk.Now(), filepath.Join(disk.Dir, "mail"), filepath.Join(t.TempDir(), "copy")
	bob.must(t, "read", "--relay", front.URL, "--mail", mail)
	bob.wantAtRelay(t, 0)
	acknowledged := <-removals
	command(t, "cp", "-r", mail, copied) // this process must never wait for the disk that it serves
	want := envelopesIn(t, copied)
	if len(want) != backlog {
		t.Fatalf("read has saved %d envelopes, want %d", len(want), backlog)
	}

	rnd, c := rand.New(rand.NewPCG(seed(), 2)), faultdisk.NewCutter(disk)
	moments := append(c.Moments(rnd, 15, start, c.End()), acknowledged, c.End())
	slices.Sort(moments)
	for _, at := range moments {
		content := c.Cut(at, rnd)
		for _, f := range try(t, func(t testing.TB) {
			got := envelopesIn(t, content.Mount(t))
			for id, envelope := range got {
				if envelope != want[id] {
					t.Errorf("the envelope %s has %.40q, want %.40q", id, envelope, want[id])
				}
			}
			if at >= acknowledged && !maps.Equal(got, want) {
				t.Errorf("%d envelopes are left, want %d", len(got), backlog)
			}
		}) {
			t.Errorf("after a power cut at %d of %d: %s", at, c.End(), f)
		}
	}
}

// envelopesIn returns the new and the seen envelopes below a folder, by their ids.
func envelopesIn(t testing.TB, folder string) map[string]string {
	t.Helper()
	envelopes := map[string]string{}
	for path, content := range readTree(t, folder) {
		id := filepath.Base(path)
		if strings.Contains(path, "/seen/") {
			_, id, _ = strings.Cut(id, "-")
		}
		if uuidForm.MatchString(id) {
			envelopes[id] = content
		}
	}
	return envelopes
}
