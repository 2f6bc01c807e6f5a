package safehttp_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
)

// authority is a certificate authority.
type authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

func newAuthority(t testing.TB) authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "holdmail tests"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	a := authority{key: key}
	if a.certificate, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	return a
}

// issue returns a certificate for name, or for 127.0.0.1 if name is "". It is valid for
// the two hours before until.
func (a authority) issue(t testing.TB, name string, until time.Time) tls.Certificate {
	t.Helper()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2), NotBefore: until.Add(-2 * time.Hour), NotAfter: until,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if name == "" {
		template.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)}
	} else {
		template.DNSNames = []string{name}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, a.key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: a.key}
}

// trust returns the TLS settings of a client that trusts only a.
func (a authority) trust() *tls.Config {
	pool := x509.NewCertPool()
	pool.AddCert(a.certificate)
	return &tls.Config{RootCAs: pool}
}

// serve starts an HTTPS server on loopback with that certificate.
func serve(t testing.TB, with tls.Certificate, h http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewUnstartedServer(h)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{with}}
	server.Config.ErrorLog = quiet()
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL
}

// listen starts a TCP server on loopback that calls talk for each connection.
func listen(t testing.TB, talk func(net.Conn)) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var g sync.WaitGroup
	t.Cleanup(func() { l.Close(); g.Wait() })
	g.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			g.Go(func() {
				defer conn.Close()
				talk(conn)
			})
		}
	})
	return l.Addr().String()
}

// silence sends nothing until the client closes the connection.
func silence(conn net.Conn) { io.Copy(io.Discard, conn) }

// send sends "sealed" to an endpoint, and returns the last answer.
func send(t testing.TB, c *safehttp.Courier, to string) (answer []byte, err error) {
	t.Helper()
	e, err := safehttp.ParseEndpoint(to)
	if err != nil {
		t.Fatal(err)
	}
	m := sealed()
	accept := m.Targets[0].Accept
	m.Targets[0].Accept = func(status int, body []byte) error { answer = body; return accept(status, body) }
	err = c.Send(t.Context(), e, m)
	return answer, err
}

// sealed returns a message that accepts every answer but "<html>".
func sealed() safehttp.Message {
	accept := func(_ int, answer []byte) error {
		if string(answer) == "<html>" {
			return &safehttp.Failure{Party: safehttp.Relay, Message: "a web page"}
		}
		return nil
	}
	return safehttp.Message{MediaType: "application/sealed", Body: []byte("sealed"), Targets: []safehttp.Target{{Accept: accept}}, Progress: func(int) {}}
}

// wantFailure checks that err is a failure of party with that message.
func wantFailure(t testing.TB, err error, party safehttp.Party, words string) *safehttp.Failure {
	t.Helper()
	f, ok := errors.AsType[*safehttp.Failure](err)
	if !ok || f.Party != party || f.Message != words {
		t.Errorf("error = %v (%+v)\nwant a failure of %s: %s", err, f, party, words)
		return &safehttp.Failure{}
	}
	return f
}
