package certificate

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/crypto/acme"

	"github.com/holdmail/holdmail/appliance/outgoing"
)

const userAgent = "holdmail"

// orderer orders certificates from an ACME server.
type orderer struct {
	ACMEOptions
	folder     folder
	challenges *challenges
	transport  *http.Transport

	registering sync.Mutex // guards the account, which the first order creates
}

// order obtains a certificate for domain. It returns a new key and the certificate chain
// as one PEM text. It accepts the terms of service of the ACME server. replaces is the
// certificateID of the old certificate, or "".
func (o *orderer) order(ctx context.Context, domain, replaces string) ([]byte, error) {
	client, err := o.register(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w with %s: %w", errRegistering, o.Directory, err)
	}
	order, err := o.prove(ctx, client, domain, replaces)
	if err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{domain}}, key)
	if err != nil {
		return nil, err
	}
	chain, _, err := client.CreateCertFromOrder(ctx, order, request, true)
	if err != nil {
		return nil, fmt.Errorf("fetching the certificate: %w", err)
	}
	return pairPEM(key, chain)
}

// register returns a client with a registered account. It registers before every order,
// because the server may have deleted the account.
func (o *orderer) register(ctx context.Context) (*acme.Client, error) {
	o.registering.Lock()
	defer o.registering.Unlock()
	key, err := o.folder.account()
	if err != nil {
		return nil, err
	}
	client := &acme.Client{
		Key:          key,
		DirectoryURL: o.Directory,
		HTTPClient:   &http.Client{Transport: o.transport},
		RetryBackoff: repeatRequest,
		UserAgent:    userAgent,
	}
	account := &acme.Account{}
	if o.Email != "" {
		account.Contact = []string{"mailto:" + o.Email}
	}
	_, err = client.Register(ctx, account, acme.AcceptTOS)
	if err != nil && !errors.Is(err, acme.ErrAccountAlreadyExists) {
		return nil, err
	}
	return client, nil
}

// newTransport returns a transport that trusts the authorities in ca, or the system's authorities if ca is nil.
func newTransport(ca *x509.CertPool) *http.Transport {
	t := outgoing.Dialer{Proxy: http.ProxyFromEnvironment}.Transport()
	t.TLSClientConfig = &tls.Config{RootCAs: ca, MinVersion: tls.VersionTLS12}
	t.ForceAttemptHTTP2 = true
	t.IdleConnTimeout = 30 * time.Second // the next request is hours away
	return t
}

// prove returns an order for which the server has verified the control of domain. It uses
// a new order for each type of challenge, because a failed challenge invalidates its
// order.
func (o *orderer) prove(ctx context.Context, client *acme.Client, domain, replaces string) (*acme.Order, error) {
	types := []string{"tls-alpn-01"}
	if o.HTTP {
		types = append(types, "http-01")
	}
	var errs []error
	for _, challengeType := range types {
		order, err := o.proveBy(ctx, client, challengeType, domain, replaces)
		if err == nil {
			return order, nil
		}
		// The newest error is first, where serverWait finds it.
		errs = slices.Insert(errs, 0, fmt.Errorf("proving control of %s by %s: %w", domain, challengeType, err))
		if isLimit(err) {
			break
		}
	}
	return nil, errors.Join(errs...)
}

// proveBy creates an order and completes one type of challenge for it.
func (o *orderer) proveBy(ctx context.Context, client *acme.Client, challengeType, domain, replaces string) (*acme.Order, error) {
	order, err := newOrder(ctx, client, domain, replaces)
	if err != nil {
		return nil, err
	}
	for _, url := range order.AuthzURLs {
		if err := o.authorize(ctx, client, url, challengeType, domain); err != nil {
			return nil, err
		}
	}
	return client.WaitOrder(ctx, order.URI)
}

// authorize completes an authorization with one type of challenge, unless the server
// still considers an earlier one valid.
func (o *orderer) authorize(ctx context.Context, client *acme.Client, url, challengeType, domain string) error {
	authorization, err := client.GetAuthorization(ctx, url)
	if err != nil || authorization.Status == acme.StatusValid {
		return err
	}
	i := slices.IndexFunc(authorization.Challenges, func(c *acme.Challenge) bool { return c.Type == challengeType })
	if i < 0 {
		return errors.New("the server does not offer this challenge")
	}
	challenge := authorization.Challenges[i]
	withdraw, err := o.challenges.respond(client, challenge, domain)
	if err != nil {
		return err
	}
	defer withdraw()
	if _, err := client.Accept(ctx, challenge); err != nil {
		return err
	}
	_, err = client.WaitAuthorization(ctx, authorization.URI)
	return err
}

// pairPEM returns a key and its certificate chain as one PEM text.
func pairPEM(key *ecdsa.PrivateKey, chain [][]byte) ([]byte, error) {
	text, err := keyPEM(key)
	if err != nil {
		return nil, err
	}
	out := bytes.NewBuffer(text)
	for _, der := range chain {
		if err := pem.Encode(out, &pem.Block{Type: "CERTIFICATE", Bytes: der}); err != nil {
			return nil, err
		}
	}
	return out.Bytes(), nil
}
