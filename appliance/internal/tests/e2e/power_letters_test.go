//go:build slow

package e2e

import (
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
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

// poweredSender sends a file in parts from a mail folder on a recorded disk.
type poweredSender struct {
	ann, bob *penPal
	disk     *faultdisk.Recorded
	file     string
	content  []byte
	// onPost, if it is set, is called before each post. It returns false to have it refused for now.
	onPost atomic.Pointer[func() bool]
}

func newPoweredSender(t *testing.T) *poweredSender {
	s := &poweredSender{disk: faultdisk.NewRecorded(t), content: noiseOf(5_000_000)}
	proxy := proxytest.To(startRelay(t, append(wide(), roomOfTheGuide()...)...).URL)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if onPost := s.onPost.Load(); onPost != nil && req.Method == http.MethodPost && !(*onPost)() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, req)
	}))
	t.Cleanup(front.Close)
	s.ann, s.bob, s.file = newPenPal(t).at(t, front.URL), newPenPal(t).at(t, front.URL), savedAs(t, "it", s.content)
	s.bob.must(t, "contact", "add", "Ann", string(s.ann.DID))
	s.bob.must(t, "read")
	return s
}

func (s *poweredSender) mail() string { return filepath.Join(s.disk.Dir, "mail") }

func (s *poweredSender) send(mail string) []string {
	return []string{"send", string(s.bob.DID), "here it is", "--attach", s.file, "--retry", "0", "--mail", mail}
}

// mailIn returns a copy of the mail folder that a power cut has left.
func mailIn(t *testing.T, content faultdisk.Content) string {
	t.Helper()
	copied := filepath.Join(t.TempDir(), "copy")
	for _, f := range try(t, func(t testing.TB) { command(t, "cp", "-r", content.Mount(t), copied) }) {
		t.Fatal(f)
	}
	return filepath.Join(copied, "mail")
}

// arrivals reads the recipient's mail, and returns the number of new messages. Each must have the whole file.
func (s *poweredSender) arrivals(t *testing.T) int {
	t.Helper()
	count := strings.Count(s.bob.must(t, "read"), "here it is")
	files, _ := filepath.Glob(s.bob.path("identity.mail/files/*/it"))
	if len(files) != count {
		t.Errorf("%d messages have %d files, want one each", count, len(files))
	}
	for _, path := range files {
		wantContent(t, path, s.content)
		command(t, "rm", path)
	}
	return count
}

// TestPowerCutsDuringASendLetItsRepeatFinish cuts the power up to the post of the message. The repeat always delivers the
// whole file, and makes no second message once the first may have arrived.
func TestPowerCutsDuringASendLetItsRepeatFinish(t *testing.T) {
	t.Parallel()
	s := newPoweredSender(t)
	var posted atomic.Int64
	s.onPost.Store(new(func() bool { posted.Store(int64(s.disk.Now())); return true }))
	start := s.disk.Now()
	s.ann.must(t, s.send(s.mail())...)
	s.onPost.Store(nil)
	if got := s.arrivals(t); got != 1 {
		t.Fatalf("%d messages have arrived, want one", got)
	}

	rnd, c, end := rand.New(rand.NewPCG(seed(), 2)), faultdisk.NewCutter(s.disk), int(posted.Load())
	for _, at := range append(c.Moments(rnd, 6, start, end), end) {
		s.ann.must(t, s.send(mailIn(t, c.Cut(at, rnd)))...)
		most := min(end-at, 1) // before its post, the first message would not have arrived
		if got := s.arrivals(t); got > most {
			t.Errorf("after a power cut at %d of %d, the repeat has made %d new messages, want at most %d", at, end, got, most)
		}
	}
}

// TestPowerCutsLoseNoUploadThatWaits cuts the power as soon as a command has said that a message in parts waits.
func TestPowerCutsLoseNoUploadThatWaits(t *testing.T) {
	t.Parallel()
	stop := func(t *testing.T, s *poweredSender, signal os.Signal) int {
		reached, ended := make(chan struct{}), make(chan struct{})
		defer close(ended)
		reach := sync.OnceFunc(func() { close(reached) })
		s.onPost.Store(new(func() bool { reach(); <-ended; return false }))
		send := s.ann.command(s.send(s.mail())...)
		if err := send.Start(); err != nil {
			t.Fatal(err)
		}
		<-reached
		send.Process.Signal(signal)
		send.Wait() // the caller looks at the exit code
		return send.ProcessState.ExitCode()
	}
	for name, leave := range map[string]func(*testing.T, *poweredSender){
		"an outage": func(t *testing.T, s *poweredSender) {
			s.onPost.Store(new(func() bool { return false }))
			s.ann.says(t, 75, s.send(s.mail()), "waits in the outbox")
		},
		"SIGTERM": func(t *testing.T, s *poweredSender) {
			if code := stop(t, s, syscall.SIGTERM); code != 75 {
				t.Fatalf("send exits with %d, want 75", code)
			}
		},
		"a kill": func(t *testing.T, s *poweredSender) {
			stop(t, s, os.Kill)
			if listed := s.ann.must(t, "outbox", "--mail", s.mail()); !strings.Contains(listed, "waiting") {
				t.Fatalf("outbox lists %q, want a message that waits", listed)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newPoweredSender(t)
			leave(t, s)
			s.onPost.Store(nil)
			c := faultdisk.NewCutter(s.disk)
			s.ann.must(t, "outbox", "--send", "--mail", mailIn(t, c.Cut(c.End(), rand.New(rand.NewPCG(seed(), 2)))))
			if got := s.arrivals(t); got != 1 {
				t.Errorf("%d messages have arrived, want one", got)
			}
		})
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
