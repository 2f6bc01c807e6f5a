//go:build linux

package command

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pairing"
)

// These are as in testdata/released/write.sh.
const (
	releasedURL        = "https://relay.example"
	releasedOnion      = "http://lbtgmztgmztgmztgmztgmztgmztgmztgmztgmztgmztgmztgmztmn5ad.onion"
	releasedPayloadDID = "did:openpayload:NYQUUvnBTReX2kV2Fccqo9"
	releasedUUID       = "00000000-0000-4000-8000-00000000000" // without its last digit
)

func TestReleasedDatabaseBackupIsRestored(t *testing.T) {
	forReleasesWith(t, "database.db.gz", func(t *testing.T, h releasedHome) {
		h.run(t, "restore", releasedCopy(t, h.release, "database.db.gz"))
		h.wantRelayRecords(t, "database.json")
	})
}

func TestReleasedWholeBackupIsRestored(t *testing.T) {
	forReleasesWith(t, "whole.tar.gz", func(t *testing.T, h releasedHome) {
		h.run(t, "restore", releasedCopy(t, h.release, "whole.tar.gz"))
		h.wantRelayRecords(t, "whole.json", h.wantRestoredFiles(t)...)
	})
}

func TestReleasedEncryptedBackupIsRestored(t *testing.T) {
	forReleasesWith(t, "without-mail.tar.age", func(t *testing.T, h releasedHome) {
		h.run(t, "restore", "--key", releasedCopy(t, h.release, "recovery-key.txt"), releasedCopy(t, h.release, "without-mail.tar.age"))
		h.wantRestoredFiles(t)
	})
}

// A short link is no route of api.Router, so names.txt lacks it.
func TestReleasedShortLinksLeadToTheirForms(t *testing.T) {
	forReleasesWith(t, "links.tar.gz", func(t *testing.T, h releasedHome) {
		h.unpack(t, "links.tar.gz")
		relay := h.serve(t, "ARCHON_DIDCOMM_DB=memory", "HOLDMAIL_MAILBOXES="+h.path+"/owners")
		for _, name := range []string{"ann", "bob-2"} {
			want := h.recordedLines(t, "links.json", name)[0]
			asJSON := http.Header{"Accept": {"application/json"}}
			offer := request(t, "GET", relay+strings.TrimPrefix(want, releasedURL), "", asJSON)
			for _, path := range []string{"/to/" + name, "/didcomm/to/" + name} {
				if got := request(t, "GET", relay+path, "", asJSON); !bytes.Equal(got, offer) || !bytes.Contains(got, []byte(`"kid"`)) {
					t.Errorf("%s has the offer %s; want that of its long link, %s", path, got, offer)
				}
			}
			page := request(t, "GET", relay+strings.TrimPrefix(want, releasedURL), "", http.Header{"Accept": {"text/html"}})
			if !bytes.Contains(page, []byte("data-offer=")) {
				t.Errorf("the long link of %s gives a page of %d bytes without an offer; want the form", name, len(page))
			}
		}
	})
}

// wantRestoredFiles compares the files of a restored relay with those in whole.tar.gz, and returns its settings.
func (h releasedHome) wantRestoredFiles(t testing.TB) []string {
	t.Helper()
	saved := untar(t, releasedFile(t, h.release, "whole.tar.gz"))
	for entry, place := range map[string]string{
		"files/owners": "data/owners", "data/acme/ca/account.key": "data/acme/ca/account.key", "onion/hostname": "onion/hostname",
		"onion/hs_ed25519_public_key": "onion/hs_ed25519_public_key", "onion/hs_ed25519_secret_key": "onion/hs_ed25519_secret_key",
	} {
		wantFile(t, filepath.Join(h.path, place), string(saved[entry].contents))
	}
	settings := envfile.Variables(string(releasedFile(t, h.path, "relay.env")))
	for _, old := range envfile.Variables(string(saved["holdmail.env"].contents)) {
		if want := strings.Replace(old, "/srv/holdmail", h.path+"/data", 1); !slices.Contains(settings, want) {
			t.Errorf("settings = %q; want %s", settings, want)
		}
	}
	return settings
}

// wantRelayRecords starts a relay on a store that fill_relay in write.sh has filled, and asks for each kind of record.
func (h releasedHome) wantRelayRecords(t testing.TB, file string, settings ...string) {
	t.Helper()
	friend := startOnionRelay(t)
	relay := h.serve(t, append(settings, "ARCHON_DIDCOMM_TOR_PROXY="+friend.proxy)...)
	h.wantRecorded(t, file, "mail", h.run(t, "fetch", relay, "--keep"))
	h.wantRecorded(t, file, "archive", h.run(t, "fetch", relay, "--keep", "--archive"))
	h.wantRecorded(t, file, "policy", h.run(t, "policy", "show", "--relay", relay, "--json"))
	h.wantRecorded(t, file, "persona", h.run(t, "policy", "show", "--relay", relay, "--json", "--persona", "old"))
	h.wantRecorded(t, file, "resolve", request(t, "GET", relay+"/resolve/"+releasedPayloadDID, "", nil))
	h.wantRecorded(t, file, "personas", request(t, "GET", relay+"/personas/compliance", "", nil))
	if report := h.run(t, "policy", "show", "--relay", relay); !bytes.Contains(report, []byte("  1: the proxy for onion services")) {
		t.Errorf("policy show:\n%s\nwant one dead letter, with its reason", report)
	}
	h.wantSealedDelivery(t, relay)
	h.wantPayloads(t, relay)

	copied := friend.next(t)
	if !bytes.Contains(copied.body, []byte("copied")) || copied.header.Get("Holdmail-Tag") != "Legal" || copied.header.Get("Holdmail-Copy") != "1" {
		t.Errorf("the other relay got %s with %v; want the copy that has waited, with its tag", copied.body, copied.header)
	}
}

// wantSealedDelivery checks the delivery that waits, and that its hook is registered. The command pull would leave so old
// a delivery at the relay.
func (h releasedHome) wantSealedDelivery(t testing.TB, relay string) {
	t.Helper()
	key, err := pairing.Open(h.config("relay.json"))
	must(t, err)
	var file struct{ Token string }
	must(t, json.Unmarshal(releasedFile(t, h.release, "relay.json"), &file))
	request(t, "POST", relay+h.firstHook(t), "today", nil)
	var next struct {
		Deliveries []struct {
			ID         string
			ReceivedAt int64
			Sealed     []byte
		}
	}
	must(t, json.Unmarshal(request(t, "GET", relay+"/relay/v1/next", "", http.Header{"Authorization": {"Bearer " + file.Token}}), &next))
	var got []string
	for _, d := range next.Deliveries {
		plaintext, err := key.Open(d.ID, time.UnixMilli(d.ReceivedAt), d.Sealed)
		must(t, err)
		r, err := webhook.Parse(plaintext)
		must(t, err)
		got = append(got, r.Query()+":"+string(r.Body))
	}
	if want := []string{"a=b:while away", ":today"}; !slices.Equal(got, want) {
		t.Errorf("deliveries = %q; want %q", got, want)
	}
}

// wantPayloads checks a message of OpenPayload, and completes a set of which one chunk has arrived.
func (h releasedHome) wantPayloads(t testing.TB, relay string) {
	t.Helper()
	request(t, "POST", relay+"/relay", `{"message_id":"`+releasedUUID+`d","to":"`+releasedPayloadDID+`","message_group_id":"`+releasedUUID+`c",
		"sequence_number":1,"total_chunks":2,"payload":{"text":"rest"}}`, http.Header{"Content-Type": {"application/json"}})
	for _, tt := range []struct{ path, operation, id, want string }{
		{"message", "pull_message", releasedUUID + "a", `{"state":"active","message":{"envelope":{"payload":{"text":"hello"}}}}`},
		{"chunks", "chunks", releasedUUID + "c", `{"complete":true,"chunks":[{"envelope":{"payload":{"text":"half"}}},{"envelope":{"payload":{"text":"rest"}}}]}`},
	} {
		answer := request(t, "GET", relay+"/cache/"+tt.path+"/"+releasedPayloadDID+"/"+tt.id, "", h.retrievalProof(t, tt.operation, tt.id))
		wantValues(t, tt.path, answer, jsonValues(t, []byte(tt.want)))
	}
}

// retrievalProof returns the headers with which the DID of OpenPayload reads its cache.
func (h releasedHome) retrievalProof(t testing.TB, operation, subject string) http.Header {
	t.Helper()
	block, _ := pem.Decode(releasedFile(t, h.release, "openpayload.pem"))
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	must(t, err)
	header, signed := http.Header{}, "openpayload:cache:retrieval-proof:v1\noperation="+operation
	for _, line := range [][3]string{
		{"did", "X-Recipient-DID", releasedPayloadDID}, {"device_id", "X-Device-Id", ""},
		{"service_id", "X-Service-Id", releasedPayloadDID + "#cache"}, {"cache_endpoint", "X-Cache-Endpoint", releasedURL},
		{"key_id", "X-Key-Id", releasedPayloadDID + "#root"},
		{"timestamp", "X-Timestamp", time.Now().UTC().Format(time.RFC3339)}, {"nonce", "X-Nonce", uuid.NewV4().String()},
	} {
		header.Set(line[1], line[2])
		signed += "\n" + line[0] + "=" + line[2]
	}
	header.Set("X-Signature", base64.StdEncoding.EncodeToString(ed25519.Sign(key.(ed25519.PrivateKey), []byte(signed+"\nsubject="+subject))))
	return header
}

// serve starts a relay for the pairing of the release, and returns its URL. The last of two settings applies.
func (h releasedHome) serve(t testing.TB, settings ...string) string {
	t.Helper()
	key, err := pairing.Open(h.config("relay.json"))
	must(t, err)
	loaded, err := config.Sources{Environ: append([]string{
		"HOLDMAIL_DATA=" + h.path + "/data", "ARCHON_BIND_ADDRESS=127.0.0.1", "HOLDMAIL_PAGE=off", "HOLDMAIL_OPENPAYLOAD=on",
		"HOLDMAIL_PUBLIC_URL=" + releasedURL, "CONCH_RELAY_SETUP=" + key.Setup().Code(),
	}, settings...)}.Load()
	must(t, err)
	c := loaded.Config
	c.Port = 0
	relay, err := server.New(t.Context(), c, slog.New(slog.DiscardHandler))
	must(t, err)
	served := make(chan error, 1)
	go func() { served <- relay.Serve(t.Context()) }()
	t.Cleanup(func() {
		if err := errors.Join(<-served, relay.Close()); err != nil {
			t.Error(err)
		}
	})
	return "http://" + relay.Addr().String()
}

// request returns the body of an answer, which must be a success.
func request(t testing.TB, method, url, body string, header http.Header) []byte {
	t.Helper()
	res, answer := tryRequest(t, method, url, body, header)
	if res.StatusCode/100 != 2 {
		t.Fatalf("%s %s = %d %s; want a success", method, url, res.StatusCode, answer)
	}
	return answer
}

// tryRequest returns an answer with any status, and its body.
func tryRequest(t testing.TB, method, url, body string, header http.Header) (*http.Response, []byte) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	must(t, err)
	maps.Copy(req.Header, header)
	req.Close = true
	res, err := http.DefaultClient.Do(req)
	must(t, err)
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	must(t, err)
	return res, answer
}

// onionRelay plays Tor's proxy, and a relay behind it that accepts each envelope.
type onionRelay struct {
	proxy  string // its address
	posted chan posting
}

type posting struct {
	header http.Header
	body   []byte
}

func startOnionRelay(t testing.TB) onionRelay {
	posted := make(chan posting, 16)
	proxy := startSocksProxy(t, func(w http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil && r.Method == http.MethodPost {
			posted <- posting{r.Header, body}
		}
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"ids":["`+releasedUUID+`f"]}`)
	})
	return onionRelay{proxy, posted}
}

// startSocksProxy returns the address of a proxy behind which a handler answers for all names.
func startSocksProxy(t testing.TB, handler http.HandlerFunc) string {
	server := httptest.NewUnstartedServer(handler)
	server.Listener = socksListener{server.Listener}
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// next waits for an envelope.
func (o onionRelay) next(t testing.TB) posting {
	t.Helper()
	select {
	case p := <-o.posted:
		return p
	case <-time.After(2 * time.Minute):
		t.Fatal("the other relay got no envelope")
		return posting{}
	}
}

// socksListener returns connections that have asked for any name by SOCKS5.
type socksListener struct{ net.Listener }

func (l socksListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	// skip reads n bytes and returns the last, which is the length of what follows. The server notices a broken connection.
	skip := func(n int) int {
		b := make([]byte, n+1)
		io.ReadFull(c, b[1:])
		return int(b[n])
	}
	skip(skip(2)) // the methods
	c.Write([]byte{5, 0})
	skip(skip(5) + 2) // the name and the port
	c.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
	return c, nil
}
