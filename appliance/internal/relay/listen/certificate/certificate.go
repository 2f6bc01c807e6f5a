// Package certificate provides the certificates for TLS handshakes. They come from files
// that another program renews, or from an ACME server (RFC 8555), where the package
// orders and renews them.
//
// It serves a certificate even if the clock of this machine says that the certificate has
// expired: the clock of a Raspberry Pi stops without power and may start in 1970, while
// its clients know the time.
package certificate

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/storage/durable"
)

// ErrNone means that the certificate for a handshake has not been obtained yet.
var ErrNone = errors.New("no certificate yet")

// Authorities reads the certificates of trusted authorities from a PEM file. It fails if
// the file does not contain any.
func Authorities(file string) (*x509.CertPool, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if text, err = cleanPEM(text); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s does not contain a certificate in PEM form", file)
	}
	return pool, nil
}

// blockEdge matches the start of a line that begins or ends a block, with its indentation.
var blockEdge = lazy.Regexp(`\s*(-----(BEGIN|END) )`)

// cleanPEM returns a file as package pem reads it. That package skips a block in silence if its first line follows a
// byte order mark, white space, or the end of another block.
func cleanPEM(saved []byte) ([]byte, error) {
	if bytes.HasPrefix(saved, []byte{0x30, 0x82}) || bytes.HasPrefix(saved, []byte{0x30, 0x81}) {
		return nil, errors.New("it is in DER or PKCS #12 form: convert it to PEM with openssl")
	}
	text, err := durable.DecodeText(saved)
	return []byte(blockEdge().ReplaceAllString(text, "\n$1")), err
}

// parse parses a certificate chain and its private key, both in PEM form, and checks that
// they belong together. The Leaf of the result is set.
func parse(chain, key []byte) (*tls.Certificate, error) {
	chain, err := cleanPEM(chain)
	if err != nil {
		return nil, fmt.Errorf("the certificate: %w", err)
	}
	if key, err = cleanPEM(key); err != nil {
		return nil, fmt.Errorf("the key: %w", err)
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, err
	}
	if pair.Leaf == nil {
		if pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0]); err != nil {
			return nil, err
		}
	}
	return &pair, nil
}
