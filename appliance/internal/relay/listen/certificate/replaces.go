package certificate

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"golang.org/x/crypto/acme"
)

// newOrder creates an order for domain that names the certificate which it replaces (RFC 9773, section 5), unless replaces
// is "". If the server refuses that, as it does for another account's certificate, newOrder asks again without the name.
func newOrder(ctx context.Context, client *acme.Client, domain, replaces string) (*acme.Order, error) {
	key, isECDSA := client.Key.(*ecdsa.PrivateKey)
	if replaces == "" || !isECDSA || key.Curve != elliptic.P256() {
		return client.AuthorizeOrder(ctx, acme.DomainIDs(domain))
	}
	directory, err := client.Discover(ctx)
	if err != nil {
		return nil, err
	}
	plain := client.HTTPClient
	client.HTTPClient = &http.Client{Transport: replacer{plain.Transport, directory.OrderURL, key, replaces}}
	order, err := client.AuthorizeOrder(ctx, acme.DomainIDs(domain))
	client.HTTPClient = plain
	if _, refused := errors.AsType[*acme.Error](err); refused && !isLimit(err) {
		return client.AuthorizeOrder(ctx, acme.DomainIDs(domain))
	}
	return order, err
}

// replacer adds the field "replaces" to new orders, and signs them again. Package acme has no option for that field.
type replacer struct {
	next     http.RoundTripper
	orderURL string
	key      *ecdsa.PrivateKey // of the account, on P-256
	id       string
}

// RoundTrip implements http.RoundTripper.
func (r replacer) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method != http.MethodPost || req.URL.String() != r.orderURL {
		return r.next.RoundTrip(req)
	}
	defer req.Body.Close()
	body, err := r.rewrite(req.Body)
	if err != nil {
		return nil, err
	}
	changed, err := http.NewRequestWithContext(req.Context(), req.Method, r.orderURL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	changed.Header = req.Header.Clone()
	return r.next.RoundTrip(changed)
}

// signedRequest is a JWS in the flattened form (RFC 8555, section 6.2).
type signedRequest struct {
	Protected string `json:"protected"`
	Payload   string `json:"payload"`
	Signature string `json:"signature"`
}

func (r replacer) rewrite(body io.Reader) ([]byte, error) {
	var signed signedRequest
	if err := json.NewDecoder(body).Decode(&signed); err != nil {
		return nil, err
	}
	payload, err := base64.RawURLEncoding.DecodeString(signed.Payload)
	if err != nil {
		return nil, err
	}
	var order map[string]json.RawMessage
	if err := json.Unmarshal(payload, &order); err != nil {
		return nil, err
	}
	order["replaces"] = json.RawMessage(`"` + r.id + `"`) // base64url needs no escaping
	if payload, err = json.Marshal(order); err != nil {
		return nil, err
	}
	signed.Payload = base64.RawURLEncoding.EncodeToString(payload)
	if signed.Signature, err = signES256(r.key, signed.Protected+"."+signed.Payload); err != nil {
		return nil, err
	}
	return json.Marshal(signed)
}

// signES256 returns the signature of a JWS (RFC 7518, section 3.4).
func signES256(key *ecdsa.PrivateKey, text string) (string, error) {
	digest := sha256.Sum256([]byte(text))
	r, s, err := ecdsa.Sign(rand.Reader, key, digest[:])
	if err != nil {
		return "", err
	}
	return base64.RawURLEncoding.EncodeToString(append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)), nil
}
