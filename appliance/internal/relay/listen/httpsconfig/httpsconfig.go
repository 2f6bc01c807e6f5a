// Package httpsconfig turns the settings for HTTPS into a TLS configuration, and keeps its certificates valid.
//
// It does not open the relay's listeners, and knows nothing of the calls that they answer.
package httpsconfig

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/certificate"
	"github.com/holdmail/holdmail/appliance/internal/relay/listen/connlimit"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// Set answers TLS handshakes, and renews certificates by ACME. Nil is plain HTTP.
type Set struct {
	settings config.HTTPS
	tls      *tls.Config
	files    *certificate.Files // nil for ACME
	keeper   *certificate.ACME  // nil for certificates in files
	http01   net.Listener       // for HTTP-01 challenges; nil if that port is off
	signals  chan os.Signal     // the operator's requests, which wait here until Renew runs; nil for certificates in files
	log      *slog.Logger
}

// Open returns nil if c names no certificate.
func Open(c config.Config, log *slog.Logger) (*Set, error) {
	switch {
	case c.HTTPS.CertFile != "":
		files, err := certificate.OpenFiles(c.HTTPS.CertFile, c.HTTPS.KeyFile, log)
		if err != nil {
			return nil, fmt.Errorf("reading the certificate: %w", err)
		}
		return &Set{settings: c.HTTPS, tls: serverTLS(files.Certificate), files: files, log: log}, nil
	case len(c.HTTPS.Domains) > 0:
		return openACME(c, log)
	}
	return nil, nil
}

func openACME(c config.Config, log *slog.Logger) (*Set, error) {
	var ca *x509.CertPool
	if c.HTTPS.CAFile != "" {
		pool, err := certificate.Authorities(c.HTTPS.CAFile)
		if err != nil {
			return nil, fmt.Errorf("reading the ACME server's CA: %w", err)
		}
		ca = pool
	}
	keeper := certificate.OpenACME(certificate.ACMEOptions{
		Domains:   c.HTTPS.Domains,
		Folder:    acmeFolder(c),
		Directory: c.HTTPS.Directory,
		CA:        ca,
		Email:     c.HTTPS.Email,
		HTTP:      c.HTTPS.ChallengePort != 0,
		Setup:     fmt.Sprintln(c.BindAddress, c.Port, c.ProxyProtocol, c.HTTPS.ChallengePort, c.HTTPS.Email, c.HTTPS.Directory),
		Log:       log,
	})
	all := &Set{settings: c.HTTPS, tls: serverTLS(keeper.Certificate, keeper.Protocols()...), keeper: keeper, log: log}
	if c.HTTPS.ChallengePort != 0 {
		address := net.JoinHostPort(c.BindAddress, strconv.Itoa(int(c.HTTPS.ChallengePort)))
		var err error
		if all.http01, err = listen.ListenHTTP01(address); err != nil {
			return nil, err
		}
	}
	all.signals = make(chan os.Signal, 2)
	signal.Notify(all.signals, syscall.SIGUSR1, syscall.SIGUSR2)
	return all, nil
}

// acmeFolder returns the folder of the ACME server's certificates. Each server has one, so that
// the certificate of a test server is never used in place of a real one.
func acmeFolder(c config.Config) string {
	server := c.HTTPS.Directory
	if u, err := url.Parse(server); err == nil {
		server = u.Host + u.Path
	}
	return filepath.Join(c.DataFolder, "acme", url.PathEscape(server))
}

// serverTLS supports TLS 1.2 and later, with HTTP/2.
func serverTLS(certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error), protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: certificate,
		NextProtos:     append([]string{"h2", "http/1.1"}, protocols...),
	}
}

// TLSConfig returns nil for plain HTTP.
func (c *Set) TLSConfig() *tls.Config {
	if c == nil {
		return nil
	}
	return c.tls
}

// Renew renews certificates and answers HTTP-01 challenges until ctx ends. SIGUSR1 asks the ACME server and repeats
// failed orders at once. SIGUSR2 also replaces the certificates that are not due.
func (c *Set) Renew(ctx context.Context) {
	if c == nil || c.keeper == nil {
		return
	}
	var g sync.WaitGroup
	defer g.Wait()
	if c.http01 != nil {
		server := &http.Server{
			Handler:        connlimit.TrackRequests(c.keeper.Challenges()),
			ReadTimeout:    10 * time.Second,
			WriteTimeout:   10 * time.Second,
			MaxHeaderBytes: 8 << 10,
			ConnContext:    request.ConnContext,
			ConnState:      connlimit.ConnState,
			ErrorLog:       slog.NewLogLogger(c.log.Handler(), slog.LevelDebug),
		}
		server.SetKeepAlivesEnabled(false)
		g.Go(func() { _ = server.Serve(c.http01) }) // returns after Close
		defer server.Close()
	}
	g.Go(func() { c.followSignals(ctx) })
	c.keeper.Run(ctx)
}

// followSignals passes the operator's requests on until ctx ends.
func (c *Set) followSignals(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-c.signals:
			if s == syscall.SIGUSR2 {
				c.keeper.ReplaceNow()
			} else {
				c.keeper.TryNow()
			}
		}
	}
}

// Close stops listening for signals, and closes the port for challenges.
func (c *Set) Close() error {
	if c == nil || c.keeper == nil {
		return nil
	}
	signal.Stop(c.signals)
	if c.http01 == nil {
		return nil
	}
	if err := c.http01.Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}
