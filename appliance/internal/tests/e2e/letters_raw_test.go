//go:build slow

package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/unbase64"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// wantRawParts checks what the offer for a person announces.
func (p *penPal) wantRawParts(t *testing.T, want bool) {
	t.Helper()
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, p.link(t), nil) // the program has printed the URL
	req.Header.Set("Accept", "application/json")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var offer struct{ RawParts bool }
	if err := json.NewDecoder(res.Body).Decode(&offer); err != nil || offer.RawParts != want {
		t.Errorf("the offer announces raw parts: %t, %v; want %t", offer.RawParts, err, want)
	}
}

func TestTheOfferAnnouncesWhatTheLastFetchHasSaid(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"file", "Redis"} {
		t.Run(engine, func(t *testing.T) {
			var settings []string
			if engine == "Redis" {
				server := redistest.New(t)
				server.Start(t)
				settings = onRedisAt(server.URL)
			}
			s := newFormSite(t, settings...)
			s.ann.wantRawParts(t, false)
			s.ann.reads(t, "")
			s.relay.kill(t)
			s.relay.start(t)
			s.ann.must(t, "remove", "--all")
			s.ann.wantRawParts(t, true)
			s.ann.must(t, "fetch") // it joins no parts, and asks as another wallet does
			s.ann.wantRawParts(t, false)
		})
	}
}

type countedResponse struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

func (c countedResponse) Write(b []byte) (int, error) {
	c.bytes.Add(int64(len(b)))
	return c.ResponseWriter.Write(b)
}

func TestAFileCostsItsOwnBytesOnTheWire(t *testing.T) {
	t.Parallel()
	for name, proxy := range map[string]func(port, dir, relay string) (*exec.Cmd, string){
		"nginx": func(port, dir, relay string) (*exec.Cmd, string) {
			return nginx(t, port, dir, "gzip on; gzip_types application/json;", "location / { proxy_pass "+relay+"; }")
		},
		"Caddy": func(port, dir, relay string) (*exec.Cmd, string) {
			return caddy(t, port, dir, "mail.example.org {\n\tencode zstd gzip\n\treverse_proxy "+relay+"\n}\n")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, port, dir, video := startRelay(t, roomOfTheGuide()...), porttest.Reserved(t), t.TempDir(), noiseOf(8_000_000)
			command, configuration := proxy(port, dir, r.URL)
			if err := os.WriteFile(filepath.Join(dir, "proxy.conf"), []byte(configuration), 0o600); err != nil {
				t.Fatal(err)
			}
			frontOf(t, command, port)
			var sent, received atomic.Int64
			line := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
				sent.Add(req.ContentLength)
				proxytest.To("http://127.0.0.1:"+port).ServeHTTP(countedResponse{w, &received}, req)
			}))
			defer line.Close()
			ann, ben := newPenPal(t).at(t, line.URL), newPenPal(t).at(t, r.URL)
			ann.reads(t, "")
			ben.must(t, "send", string(ann.DID), "the video", "--attach", savedAs(t, "video.mp4", video))
			letters := ann.reads(t, "the video", "--max-answer", "3mb") // so that it takes several answers
			wantContent(t, letters[0].Attachments[0].Path, video)
			if up, down := sent.Load(), received.Load(); max(up, down) > 1.02*8e6 {
				t.Errorf("8 MB take %d bytes up and %d down, want at most 2%% more", up, down)
			}
		})
	}
}

func TestOnlyAClientThatNamesTheCodingGetsIt(t *testing.T) {
	t.Parallel()
	r, w := startRelay(t), newWallet(t)
	for _, text := range []string{"first", "second"} {
		if _, err := r.deposit(envelope(100_000, text, w)); err != nil {
			t.Fatal(err)
		}
	}
	var plain []byte
	for _, accepted := range []string{"identity", "gzip, deflate, br, zstd", "*", "x-unbase64"} {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, r.URL+"/api/v1/messages/fetch", bytes.NewReader(w.proof(challenge(t, r))))
		req.Header.Set("Accept-Encoding", accepted)
		got := r.roundTrip(t, req)
		text, coding := got.Body, got.Header.Get("Content-Encoding")
		if coding == unbase64.Name {
			text, _ = io.ReadAll(unbase64.NewReader(bytes.NewReader(text)))
		}
		if plain == nil {
			plain = text
		}
		if (coding == unbase64.Name) != (accepted == unbase64.Name) || len(text) < 200_000 || !bytes.Equal(text, plain) {
			t.Errorf("for %q, the list has %d bytes in the coding %q; want the same %d, and a coding only if asked", accepted, len(text), coding, len(plain))
		}
	}
}

// Release 12 keeps raw parts, and leaves neither the file nor the mark "checked".
func TestReadJoinsTheRawPartsThatAnOlderReleaseHasKept(t *testing.T) {
	t.Parallel()
	s, video := newFormSite(t, roomOfTheGuide()...), noiseOf(4_000_000)
	ben, mail := newPenPal(t).at(t, s.url), s.ann.path("identity.mail")
	for _, text := range []string{"in the first form", "raw"} {
		ben.must(t, "send", string(s.ann.DID), text, "--attach", savedAs(t, "video.mp4", video))
		s.ann.readsFiles(t, text, video)
	}
	for _, pattern := range []string{"files/*", "senders/*.parts/checked", "senders/*.parts/*.sha256"} {
		found, _ := filepath.Glob(filepath.Join(mail, pattern)) // the patterns are valid
		if len(found) != 2 {
			t.Fatalf("got %s for %s, want one for each message", strings.Join(found, " "), pattern)
		}
		for _, path := range found {
			os.RemoveAll(path)
		}
	}
	os.Remove(filepath.Join(mail, "version"))
	s.ann.readsFiles(t, "raw", video)
	s.ann.reads(t, "")
}
