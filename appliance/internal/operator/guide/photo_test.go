//go:build slow

package guide

import (
	"bytes"
	"context"
	"crypto/rand"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/internal/tests/proxytest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/readcmd"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sendcmd"
)

func TestPhotosArriveFromAPublicAddress(t *testing.T) {
	for _, tt := range []struct {
		name   string
		free   int64 // MiB
		photos int
		full   bool // the share has no room for another
	}{{"three in a row", 4000, 3, false}, {"one on the smallest disk", 132, 1, true}} {
		t.Run(tt.name, func(t *testing.T) {
			folder := t.TempDir()
			f := newFake(t)
			f.state.freeBytes = tt.free * mib
			s := servePublicly(t, f, folder, roomOffer, envelopeOffer)

			photo := make([]byte, 10*mib)
			rand.Read(photo)
			send := sendcmd.Send{To: string(s.identity.id), Text: new("Look"),
				Attach:   []string{filepath.Join(folder, "photo.jpg")},
				Identity: filepath.Join(folder, "identity.json")}
			for n := range tt.photos {
				photo[0] = byte(n) // read saves equal files once
				must(t, os.WriteFile(send.Attach[0], photo, 0o600))
				must(t, send.Run(t.Context()))
			}
			if tt.full && send.Run(t.Context()) == nil {
				t.Errorf("photo %d is accepted, want that the share of one network is full", tt.photos+1)
			}

			read := readcmd.Read{MaxAnswer: 64 * mib, Attachments: filepath.Join(folder, "saved")}
			read.Identity = send.Identity
			must(t, read.Run(t.Context()))
			saved, err := filepath.Glob(filepath.Join(read.Attachments, "*.jpg"))
			if err != nil || len(saved) != tt.photos {
				t.Fatalf("read has saved %q (%v), want %d photos", saved, err, tt.photos)
			}
			for _, file := range saved {
				if got, err := os.ReadFile(file); err != nil || len(got) != len(photo) || !bytes.Equal(got[1:], photo[1:]) {
					t.Errorf("%s is not the photo (%v)", file, err)
				}
			}
		})
	}
}

func TestTheFigureForTheFormIsWhatTheRelayTakesFromOneNetwork(t *testing.T) {
	for name, offers := range map[string][]func(state) offer{"the share of a mailbox": nil, "the share of all mail": {roomOffer}} {
		t.Run(name, func(t *testing.T) {
			folder, f := t.TempDir(), newFake(t)
			f.state.freeBytes = 640 * mib
			s := servePublicly(t, f, folder, offers...)
			const piece = 256 << 10
			send := sendcmd.Send{To: string(s.identity.id), Text: new("Look")}
			send.Attach, send.Identity = []string{filepath.Join(folder, "piece")}, s.identity.file
			must(t, os.WriteFile(send.Attach[0], make([]byte, piece), 0o600))
			var taken int64
			for send.Run(t.Context()) == nil {
				taken += piece
			}
			if said := s.formBytes(); taken < said-piece || taken > said*11/10 {
				t.Errorf("the relay takes %d bytes of files, want about the %d that the set-up names", taken, said)
			}
		})
	}
}

// servePublicly runs a closed relay with the offered limits, to which all requests come from one public address. It
// saves the owner's identity in folder.
func servePublicly(t *testing.T, f *fake, folder string, offers ...func(state) offer) state {
	t.Helper()
	proxy := httptest.NewUnstartedServer(nil)
	t.Cleanup(proxy.Close)
	owner, err := identity.NewAddress("http://" + proxy.Listener.Addr().String() + "/didcomm")
	must(t, err)
	f.state.identity = savedIdentity{file: filepath.Join(folder, "identity.json"), id: owner.DID()}
	must(t, owner.Save(f.state.identity.file))
	f.settings = append(f.settings, "HOLDMAIL_DATA="+folder, "HOLDMAIL_MAILBOXES="+string(owner.DID()), "HOLDMAIL_TRUSTED_PROXIES=127.0.0.1")
	_, s := offered(t, f, offers...)
	relay := proxytest.To(serve(t, s.Config).String())
	proxy.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = "93.184.216.34:1234" // budgets and shares apply only to public addresses
		relay.ServeHTTP(w, r)
	})
	proxy.Start()
	return s
}

// serve runs a relay on a free port until the test ends.
func serve(t *testing.T, c config.Config) *url.URL {
	t.Helper()
	c.BindAddress, c.Port, c.Page, c.ControlSocket = "127.0.0.1", 0, "", ""
	ctx, cancel := context.WithCancel(t.Context())
	relay, err := server.New(ctx, c, slog.New(slog.DiscardHandler))
	must(t, err)
	var g sync.WaitGroup
	g.Go(func() {
		if err := relay.Serve(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { cancel(); g.Wait(); relay.Close() })
	return &url.URL{Scheme: "http", Host: relay.Addr().String()}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
