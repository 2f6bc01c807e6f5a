package certificate

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/storage/durable"
)

// folder stores the ACME account and the certificates. Only the user of this process can
// read it.
type folder string

// pair returns the certificate of domain with its key, even if it has expired. It returns
// an error that wraps fs.ErrNotExist if the certificate was never stored.
func (f folder) pair(domain string) (*tls.Certificate, error) {
	file := f.file(domain + ".pem")
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	pair, err := parse(text, text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if err := pair.Leaf.VerifyHostname(domain); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return pair, nil
}

// storePair stores the key and certificate chain of domain, one PEM text, and replaces
// the old ones.
func (f folder) storePair(domain string, text []byte) error {
	return f.write(domain+".pem", text)
}

// retry returns the record of the failed orders for domain, or an error that wraps fs.ErrNotExist.
func (f folder) retry(domain string) (r retry, err error) {
	text, err := os.ReadFile(f.file(domain + retrySuffix))
	if err != nil {
		return r, err
	}
	err = json.Unmarshal(text, &r)
	return r, err
}

const retrySuffix = ".retry.json"

func (f folder) storeRetry(domain string, r retry) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return f.write(domain+retrySuffix, text)
}

func (f folder) removeRetry(domain string) error { return os.Remove(f.file(domain + retrySuffix)) }

// early returns the record of the last early renewal for domain, or an error that wraps fs.ErrNotExist.
func (f folder) early(domain string) (e early, err error) {
	text, err := os.ReadFile(f.file(domain + earlySuffix))
	if err != nil {
		return e, err
	}
	err = json.Unmarshal(text, &e)
	return e, err
}

const earlySuffix = ".early.json"

func (f folder) storeEarly(domain string, e early) error {
	text, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return f.write(domain+earlySuffix, text)
}

// account returns the private key of the account. The first call generates and stores the
// key.
func (f folder) account() (crypto.Signer, error) {
	const name = "account.key"
	text, err := os.ReadFile(f.file(name))
	if errors.Is(err, os.ErrNotExist) {
		return f.newAccount(name)
	}
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%s is not PEM", f.file(name))
	}
	key, err := x509.ParseECPrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.file(name), err)
	}
	return key, nil
}

func (f folder) newAccount(name string) (crypto.Signer, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	text, err := keyPEM(key)
	if err != nil {
		return nil, err
	}
	return key, f.write(name, text)
}

// write replaces a file of the folder atomically.
func (f folder) write(name string, text []byte) error {
	if err := durable.MakeFolder(string(f)); err != nil {
		return err
	}
	return durable.ReplaceFile(f.file(name), text, 0o600)
}

func (f folder) file(name string) string { return filepath.Join(string(f), name) }

// keyPEM returns key in PEM form.
func keyPEM(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), nil
}
