package server

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/storage"
)

// statusConfig returns testConfig with a socket for the operator.
func statusConfig(t testing.TB) config.Config {
	t.Helper()
	c := testConfig(t)
	c.ControlSocket = filepath.Join(t.TempDir(), "s")
	return c
}

func statusOf(t testing.TB, c config.Config) status.Snapshot {
	t.Helper()
	s, err := control.Status(t.Context(), c.ControlSocket)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestStatusOfARelayWithMail(t *testing.T) {
	c := statusConfig(t)
	c.Version, c.PublicURL = "v1.2.3", "https://relay.example"
	url, stop := start(t, c)
	defer stop()
	relay, err := client.New(url)
	if err != nil {
		t.Fatal(err)
	}
	owner, err := identity.New()
	if err != nil {
		t.Fatal(err)
	}
	envelope := identity.SampleEnvelope(100, owner.KeyID())
	if _, err := relay.Deposit(t.Context(), envelope); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		body(http.Get(url + "/unknown"))
	}
	s := statusOf(t, c)
	if s.Version != "v1.2.3" || s.Endpoint != "https://relay.example/didcomm" || "http://"+s.Address != url || s.Replaced != "" {
		t.Errorf("the relay describes itself as %+v", s)
	}
	if m := s.Store; m.Mailboxes != 1 || m.Messages != 1 || m.Bytes != int64(len(envelope)) || m.Oldest == nil ||
		m.MaxBytes != c.Caps.TotalBytes || m.MaxMessages != c.Caps.TotalMessages || m.Problem != "" {
		t.Errorf("store = %+v, want one message of %d bytes", m, len(envelope))
	}
	if m := s.Store; m.File != engine.DataFile(c) || m.FileBytes < m.FreeBytes || m.FreeBytes <= 0 || m.Disk == nil || m.Disk.FreeBytes <= 0 {
		t.Errorf("file = %+v, disk = %+v", m, m.Disk)
	}
	if len(s.Refusals) != 1 || s.Refusals[0] != (status.Refusal{Status: 404, Reason: "no such call", Count: 3}) {
		t.Errorf("refusals = %v, want the three unknown calls", s.Refusals)
	}
	if s.Written == nil || s.Webhooks != nil || s.Tor != nil || s.Certificates != nil || s.Gatekeeper == nil {
		t.Errorf("the parts of the relay are %+v", s)
	}
	text, err := json.Marshal(s)
	if err != nil || strings.Contains(string(text), "did:") {
		t.Errorf("the status names a DID: %s, %v", text, err)
	}
}

func TestStatusNamesTheReasonWhyMailIsRefused(t *testing.T) {
	c := statusConfig(t)
	c.Engine, c.DiskFloor = "bolt", 1<<50
	_, stop := start(t, c)
	defer stop()
	if s := statusOf(t, c); s.Store.Problem != "the disk is full" || s.Store.Full != "disk" || s.Store.Failing {
		t.Errorf("store = %+v, want a full disk", s.Store)
	}
}

func TestStatusOfARelayInMemory(t *testing.T) {
	c := statusConfig(t)
	c.Engine = "memory"
	_, stop := start(t, c)
	defer stop()
	if s := statusOf(t, c).Store; s.File != "" || s.Disk != nil || s.FileBytes == 0 || s.Problem != "" {
		t.Errorf("store = %+v, want one without a file", s)
	}
}

func TestStatusOfTorAndCertificates(t *testing.T) {
	c := statusConfig(t)
	addCertificate(t, &c)
	c.TorProxy = porttest.Closed(t)
	_, stop := start(t, c)
	defer stop()
	s := statusOf(t, c)
	if s.Tor == nil || s.Tor.Proxy != c.TorProxy || !strings.Contains(s.Tor.ProxyProblem, "refused") {
		t.Errorf("tor = %+v, want a proxy that refuses connections", s.Tor)
	}
	if len(s.Certificates) != 1 || s.Certificates[0].Expires == nil {
		t.Errorf("certificates = %+v, want the one in the files", s.Certificates)
	}
}

func TestADomainWithoutACertificate(t *testing.T) {
	c := statusConfig(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the order neither succeeds nor fails
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c.HTTPS = config.HTTPS{Domains: []string{"a.example", "b.example"}, AcceptTerms: true, Directory: "https://" + silent.Addr().String()}
	_, stop := start(t, c)
	defer stop()
	want := []status.Certificate{{Domain: "a.example"}, {Domain: "b.example"}}
	if got := statusOf(t, c).Certificates; len(got) != 2 || got[0] != want[0] || got[1] != want[1] {
		t.Errorf("certificates = %+v, want %+v", got, want)
	}
}

// syncBuffer is a bytes.Buffer for several goroutines.
type syncBuffer struct {
	mu sync.Mutex // guards Buffer
	bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.Write(p)
}

// Mail does not depend on the socket.
func TestARelayWithoutItsSocketHoldsMail(t *testing.T) {
	c := statusConfig(t)
	if err := os.WriteFile(c.ControlSocket, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var log syncBuffer
	url, stop := start(t, c, func(a *Appliance) {
		a.log = slog.New(slog.NewTextHandler(&log, nil))
		a.control = a.openControl()
	})
	defer stop()
	relay, err := client.New(url)
	if err != nil {
		t.Fatal(err)
	}
	if err := relay.Selftest(t.Context(), client.SelftestOptions{}, func(client.Step) {}); err != nil {
		t.Error(err)
	}
	log.mu.Lock()
	defer log.mu.Unlock()
	if n := strings.Count(log.String(), "level=WARN"); n != 1 || !strings.Contains(log.String(), "HOLDMAIL_CONTROL") {
		t.Errorf("%d warnings, want one that names the setting:\n%s", n, log.String())
	}
}

func TestStatusOfWebhooks(t *testing.T) {
	c := statusConfig(t)
	r := startWebhooks(t, c)
	defer r.stop()
	if w := statusOf(t, c).Webhooks; w == nil || w.Deliveries != 0 || w.Oldest != nil || w.MaxBytes != c.Webhook.Caps.Bytes {
		t.Errorf("webhooks = %+v, want an empty queue", w)
	}
	r.call("POST", "/hooks/"+hookID, "a delivery")
	if w := statusOf(t, c).Webhooks; w == nil || w.Deliveries != 1 || w.Oldest == nil || w.Bytes == 0 || w.Problem != "" {
		t.Errorf("webhooks = %+v, want one delivery", w)
	}
}

func TestStatusOfDeadLetters(t *testing.T) {
	c := statusConfig(t)
	_, stop := start(t, c, func(a *Appliance) {
		_, err := a.stores.Mailbox.AddAll(t.Context(), []storage.Envelope{{
			Recipients: []string{"did:cid:ann"},
			Body:       []byte("{}"),
			Note:       []byte(`{"to":"did:cid:ann","failure":"the endpoint answered 403: did:web:friend.example#relay"}`),
		}})
		if err != nil {
			t.Fatal(err)
		}
	})
	defer stop()
	if d := statusOf(t, c).DeadLetters; len(d) != 1 || d[0].Reason != "the endpoint answered 403" || d[0].Count != 1 {
		t.Errorf("dead letters = %+v, want one with its reason", d)
	}
}

func TestStatusSaysWhetherTheRelayIsOpen(t *testing.T) {
	file := func(text string) config.Mailboxes {
		path := filepath.Join(t.TempDir(), "owners")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return config.Mailboxes{File: path}
	}
	for _, tt := range []struct {
		list config.Mailboxes
		want status.Access
	}{
		{config.Mailboxes{}, status.Access{Open: true}},
		{config.Mailboxes{Owners: []did.ID{"did:cid:ann", "did:cid:bob"}}, status.Access{Owners: 2}},
		{file("did:cid:ann\n"), status.Access{Owners: 1}},
		{file("did:cid:ann\n*\n"), status.Access{Open: true, Owners: 1}},
		{file("# nobody\n"), status.Access{}},
	} {
		c := statusConfig(t)
		c.Mailboxes = tt.list
		url, stop := start(t, c)
		s := statusOf(t, c)
		stop()
		if *s.Access != tt.want || s.AddressOf(status.ThisMachine) != url+c.BasePath {
			t.Errorf("with %+v: %+v at %v, want %+v at %s", tt.list, s.Access, s.Addresses, tt.want, url)
		}
	}
}
