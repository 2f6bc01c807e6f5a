//go:build slow

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// wantOutbox checks how many files the outbox in a mail folder has.
func wantOutbox(t testing.TB, mail string, want int) {
	t.Helper()
	if files, _ := os.ReadDir(filepath.Join(mail, "outbox")); len(files) != want {
		t.Errorf("the outbox has %v, want %d files", files, want)
	}
}

// breakAfterFirstPart lets one post pass, and answers the later ones as a proxy does whose relay is off.
func (s *formSite) breakAfterFirstPart() {
	var posts atomic.Int32
	s.always.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && posts.Add(1) > 1 {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		s.passOn(w, r)
	})))
}

func TestAnUploadOutlastsAKillOfEitherSide(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"file", "Redis"} {
		t.Run(engine, func(t *testing.T) {
			settings := roomOfTheGuide()
			if engine == "Redis" {
				server := redistest.New(t)
				server.Start(t)
				settings = append(settings, onRedisAt(server.URL)...)
			}
			s, video := newFormSite(t, settings...), noiseOf(sized(17_000_000, 140_000_000))
			ben, file := newPenPal(t).at(t, s.url), savedAs(t, "video.mp4", video)
			args := []string{"send", string(s.ann.DID), "the video", "--attach", file, "--retry", "0"}

			send := ben.command(args...)
			var isHeld atomic.Bool
			s.after(12, func(w http.ResponseWriter, r *http.Request) {
				s.passOn(httptest.NewRecorder(), r)
				isHeld.Store(true)
				<-r.Context().Done()
			})
			if err := send.Start(); err != nil {
				t.Fatal(err)
			}
			defer send.Process.Kill()
			eventually(t, 5*time.Minute, func() (bool, string) { // on a slow machine, the parts go before the message is saved
				listed := ben.must(t, "outbox")
				return isHeld.Load() && strings.Contains(listed, " MB of "), listed
			})
			send.Process.Kill()
			send.Wait()
			if listed := ben.must(t, "outbox"); !strings.Contains(listed, "waiting") || !strings.Contains(listed, " MB of ") {
				t.Errorf("after a kill the outbox lists %q, want a waiting upload of some parts", listed)
			}

			s.after(12, func(w http.ResponseWriter, r *http.Request) {
				s.passOn(httptest.NewRecorder(), r)
				s.relay.kill(t)
				w.WriteHeader(http.StatusBadGateway)
			})
			ben.fails(t, 75, "run: holdmail outbox --send", args...)
			os.Remove(file)
			s.relay.start(t)
			s.ann.reads(t, "")
			ben.must(t, "outbox", "--send")
			s.ann.readsFiles(t, "the video", video)
			wantOutbox(t, ben.path("identity.mail"), 1)
		})
	}
}

func TestOnlyARemoveThatMayTakeAPartMakesAnUploadBeginAgain(t *testing.T) {
	t.Parallel()
	s, video := newFormSite(t, roomOfTheGuide()...), noiseOf(4_000_000)
	ben := newPenPal(t).at(t, s.url)
	shown := func() []string { return strings.Split(strings.TrimSpace(s.ann.must(t, "mailbox", "show")), "\n") }
	for which, want := range map[string]int{"text": 9, "--older-than=1h": 10, "part": 10, "--older-than=0.001s": 9, "--all": 9} {
		ben.must(t, "send", string(s.ann.DID), "a text")
		s.breakAfterFirstPart()
		ben.fails(t, 75, "waits in the outbox", "send", string(s.ann.DID), "the video", "--attach", savedAs(t, "video.mp4", video), "--retry", "0")
		s.always.Store(nil)
		argument := which
		if line := slices.Index([]string{"text", "part"}, which); line >= 0 {
			argument = strings.Fields(shown()[line])[0]
		}
		s.ann.must(t, "remove", argument)
		ben.must(t, "outbox", "--send")
		if got := len(shown()); got != want {
			t.Errorf("after remove %s, the mailbox has %d envelopes, want %d", which, got, want)
		}
		s.ann.must(t, "remove", "--all")
	}
}

func TestOnlyCtrlCKeepsTheOutboxFromFinishingAnUpload(t *testing.T) {
	t.Parallel()
	s, video := newFormSite(t, roomOfTheGuide()...), noiseOf(4_000_000)
	for signal, isFinished := range map[syscall.Signal]bool{syscall.SIGKILL: true, syscall.SIGTERM: true, syscall.SIGINT: false} {
		ben := newPenPal(t).at(t, s.url)
		args := []string{"send", string(s.ann.DID), "the video", "--attach", savedAs(t, "video.mp4", video)}
		send, started, ended := ben.command(args...), make(chan struct{}), make(chan struct{})
		s.after(3, func(http.ResponseWriter, *http.Request) {
			<-started
			send.Process.Signal(signal)
			<-ended
		})
		if err := send.Start(); err != nil {
			t.Fatal(err)
		}
		close(started)
		send.Wait()
		close(ended)
		ben.must(t, "outbox", "--send")
		if !isFinished {
			s.ann.reads(t, "")
			ben.must(t, args...)
		}
		s.ann.readsFiles(t, "the video", video)
	}
}

func TestAPhotoThatWasWrittenOfflinePassesAProxysSizeLimit(t *testing.T) {
	t.Parallel()
	for name, proxy := range map[string]func(port, dir, relay string) (*exec.Cmd, string){
		"nginx": func(port, dir, relay string) (*exec.Cmd, string) {
			return nginx(t, port, dir, "", "location / { proxy_pass "+relay+"; }")
		},
		"Caddy": func(port, dir, relay string) (*exec.Cmd, string) {
			return caddy(t, port, dir, "mail.example.org {\n\trequest_body {\n\t\tmax_size 1MB\n\t}\n\treverse_proxy "+relay+"\n}\n")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, port, dir, photo := startRelay(t, roomOfTheGuide()...), porttest.Reserved(t), t.TempDir(), noiseOf(2_000_000)
			ann, ben := newPenPal(t), newPenPal(t).at(t, r.URL)
			ann.at(t, "http://127.0.0.1:"+port)
			file := savedAs(t, "photo.jpg", photo)
			ben.fails(t, 75, "waits in the outbox", "send", string(ann.DID), "offline", "--attach", file, "--retry", "0")
			os.Remove(file)
			command, configuration := proxy(port, dir, r.URL)
			if err := os.WriteFile(filepath.Join(dir, "proxy.conf"), []byte(configuration), 0o600); err != nil {
				t.Fatal(err)
			}
			frontOf(t, command, port)
			if name == "Caddy" { // it cuts a large post off, where nginx refuses it
				ann.reads(t, "")
			}
			ben.must(t, "outbox", "--send")
			ann.readsFiles(t, "offline", photo)
			ben.must(t, "send", string(ann.DID), "online", "--attach", savedAs(t, "photo.jpg", photo))
			ann.readsFiles(t, "online", photo)
		})
	}
}

func TestAPhotoWhoseConfirmationsAreLostIsShownOnce(t *testing.T) {
	t.Parallel()
	s, photo := newFormSite(t, roomOfTheGuide()...), noiseOf(2_000_000)
	s.always.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength < 1<<20 {
			s.passOn(w, r)
			return
		}
		s.passOn(httptest.NewRecorder(), r)
		w.WriteHeader(http.StatusBadGateway)
	})))
	ben, args := newPenPal(t).at(t, s.url), []string{"send", string(s.ann.DID), "the photo", "--attach", savedAs(t, "photo.jpg", photo), "--retry", "0"}
	ben.fails(t, 75, "once the recipient has run holdmail read", args...)
	s.always.Store(nil)
	ben.must(t, args...)
	s.ann.readsFiles(t, "the photo", photo)
	s.ann.reads(t, "")
}

func TestAnUploadThatTheDiskCannotHoldSendsAndLeavesNothing(t *testing.T) {
	t.Parallel()
	s, disk := newFormSite(t, roomOfTheGuide()...), mountTmpfs(t)
	ben, photo, mail := newPenPal(t).at(t, s.url), noiseOf(3_000_000), filepath.Join(disk, "mail")
	args := []string{"send", string(s.ann.DID), "the photo", "--attach", savedAs(t, "photo.jpg", photo), "--mail", mail}
	ben.must(t, "send", string(s.ann.DID), "hello", "--mail", mail) // makes the folders
	s.ann.reads(t, "hello")
	s.always.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			t.Error("an envelope is posted")
		}
		s.passOn(w, r)
	})))
	partsPages := 0
	for pages := 970; partsPages == 0; pages++ { // from too few for the parts, until only the letter lacks room
		makeRoom := fillExcept(t, disk, pages)
		_, said, code := outcomeOf(t, ben.command(args...))
		if code != 1 || !strings.Contains(said, "nothing was sent, because the encrypted files need 4.1 MB") {
			t.Fatalf("with %d free pages, send exits with %d: %s", pages, code, said)
		}
		if !strings.Contains(said, ".parts") {
			partsPages = pages
		}
		wantOutbox(t, mail, 0)
		makeRoom()
	}
	s.always.Store(nil)

	s.after(2, func(w http.ResponseWriter, r *http.Request) { // the disk fills during the upload
		fill(t, filepath.Join(disk, "filler"))
		s.passOn(w, r)
	})
	ben.must(t, args...)
	s.ann.readsFiles(t, "the photo", photo)
	wantOutbox(t, mail, 0)
}

// The sender has a public address, so its budget and its share of the mailbox apply.
func TestSendPassesAnNginxThatTakesOneMebibyte(t *testing.T) {
	t.Parallel()
	e := openEntrance(t, way{http2: true, open: func(t testing.TB, e *entrance) {
		e.behindWebServer(t, func(port, dir string, p pair) (*exec.Cmd, string) {
			certificate := fmt.Sprintf("ssl_certificate %s;\nssl_certificate_key %s;\n", p.Chain, p.Key)
			return nginx(t, port+" ssl", dir, "", certificate+strings.Replace(examples(t, "proxy.md", "nginx"), "client_max_body_size", "#", 1))
		})
	}}, twoMachines(t))
	ann, ben := newPenPal(t, "SSL_CERT_FILE="+e.ca.File), newPenPal(t, "SSL_CERT_FILE="+e.ca.File)
	ann.machine, ben.machine = e.onClient, e.onClient
	ben.at(t, e.origin)
	e.set("HOLDMAIL_MAILBOXES=" + string(ann.at(t, e.origin).DID))
	e.restart(t, t)

	send := func(file []byte) []string {
		return []string{"send", string(ann.DID), "signed", "--private", "--attach", savedAs(t, "form.pdf", file)}
	}
	ben.fails(t, 1, "it has 3.5 MB, and the limit is 3.4 MB", send(noiseOf(3_470_000))...)
	// The first fits one envelope. After its read the parts are raw, and the second is at their limit.
	for _, size := range []int{2_500_000, 4_590_000} {
		file := noiseOf(size)
		ben.must(t, send(file)...)
		ann.readsFiles(t, "signed", file)
	}
	ben.fails(t, 1, "it has 4.7 MB, and the limit is 4.5 MB", send(noiseOf(4_600_000))...)
}

// The sender has a public address, so the relay's rate limit applies.
func BenchmarkSending140MB(b *testing.B) {
	const size = 140_000_000
	for name, count := range map[string]int{"video": 1, "album": 35} {
		b.Run(name, func(b *testing.B) {
			var files []string
			for i := range count {
				files = append(files, "--attach", savedAs(b, fmt.Sprint(i, ".bin"), noiseOf(size/count)))
			}
			var sent, pauses, peak, pid atomic.Int64
			for b.Loop() {
				r := startRelay(b, append(roomOfTheGuide(), "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.1")...)
				proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
					sent.Add(max(req.ContentLength, 0))
					if pid.Load() != 0 { // the last post waits for this
						peak.Store(max(peak.Load(), statusBytes(int(pid.Load()), "VmHWM")))
					}
					req.Header.Set("X-Forwarded-For", publicClient)
					proxytest.To(r.URL).ServeHTTP(w, req)
					if w.Header().Get("Retry-After") != "" {
						pauses.Add(1)
					}
				}))
				b.Cleanup(proxy.Close)
				pid.Store(0)
				ann, ben := newPenPal(b).at(b, proxy.URL), newPenPal(b).at(b, proxy.URL)
				send := ben.command(slices.Concat([]string{"send", string(ann.DID), "large"}, files)...)
				if err := send.Start(); err != nil {
					b.Fatal(err)
				}
				pid.Store(int64(send.Process.Pid))
				if err := send.Wait(); err != nil {
					b.Fatal(err)
				}
				b.ReportMetric((send.ProcessState.UserTime() + send.ProcessState.SystemTime()).Seconds(), "send-s")
			}
			b.ReportMetric(mebibytes(peak.Load()), "send-MiB")
			b.ReportMetric(float64(pauses.Load())/float64(b.N), "pauses")
			b.ReportMetric(float64(sent.Load())/size/float64(b.N), "sent/byte")
		})
	}
}
