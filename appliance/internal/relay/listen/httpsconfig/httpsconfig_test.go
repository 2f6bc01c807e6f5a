package httpsconfig

import (
	"crypto/tls"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/certificate"
	"github.com/holdmail/holdmail/appliance/internal/tests/pipetest"
)

func TestASilentClientLosesItsConnectionToThePortForChallenges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, clients := slog.New(slog.DiscardHandler), pipetest.Listen()
		keeper := certificate.OpenACME(certificate.ACMEOptions{Folder: t.TempDir(), Log: log}) // without a domain it orders nothing
		var g sync.WaitGroup
		t.Cleanup(g.Wait)
		g.Go(func() { (&Set{keeper: keeper, http01: clients, log: log}).Renew(t.Context()) })
		if got := pipetest.OpenFor(clients.Send(t, "GET / HTTP/1.1\r\nHost: rel")); got != 10*time.Second {
			t.Errorf("the connection stays open for %v, want 10s", got)
		}
	})
}

func TestEachACMEServerHasItsOwnFolder(t *testing.T) {
	for server, want := range map[string]string{
		"https://acme.example/directory": "/data/acme/acme.example%2Fdirectory",
		"https://acme.example/staging":   "/data/acme/acme.example%2Fstaging",
	} {
		if got := acmeFolder(config.Config{DataFolder: "/data", HTTPS: config.HTTPS{Directory: server}}); got != want {
			t.Errorf("the folder of %s is %s, want %s", server, got, want)
		}
	}
}

func TestADomainGetsTLS12WithHTTP2AndTheProtocolForChallenges(t *testing.T) {
	c := config.Config{DataFolder: t.TempDir(), HTTPS: config.HTTPS{Domains: []string{"relay.example"}}}
	set, err := Open(c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer set.Close()
	got, want := set.TLSConfig(), []string{"h2", "http/1.1", "acme-tls/1"}
	if got.MinVersion != tls.VersionTLS12 || !slices.Equal(got.NextProtos, want) {
		t.Errorf("it offers %v from %s on, want %v from TLS 1.2 on", got.NextProtos, tls.VersionName(got.MinVersion), want)
	}
}
