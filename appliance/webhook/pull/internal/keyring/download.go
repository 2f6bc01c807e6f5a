package keyring

import (
	"context"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/go-jose/go-jose/v4"
)

const maxListBytes = 8 << 20

// download returns the keys at a URL, which has OpenID's metadata, a JWK set, or certificates by their ids.
func download(ctx context.Context, client *http.Client, url string) ([]key, error) {
	members, err := get(ctx, client, url)
	if named := members["jwks_uri"]; named != nil {
		if json.Unmarshal(named, &url) != nil || !strings.HasPrefix(url, "https://") {
			return nil, errors.New("the sender's metadata names keys without https")
		}
		members, err = get(ctx, client, url)
	}
	if err != nil {
		return nil, err
	}
	keys := append(webKeys(members["keys"]), certificates(members)...)
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s has no RSA keys", url)
	}
	return keys, nil
}

// get returns the members of the JSON object at a URL.
func get(ctx context.Context, client *http.Client, url string) (members map[string]jsontext.Value, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	res, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %d", url, res.StatusCode)
	}
	if err := json.UnmarshalRead(http.MaxBytesReader(nil, res.Body, maxListBytes), &members); err != nil {
		return nil, fmt.Errorf("reading %s: %w", url, err)
	}
	return members, nil
}

// webKeys returns the RSA keys in a list of JWKs. It leaves out their certificates, because go-jose refuses a key with a flawed one.
func webKeys(list jsontext.Value) (keys []key) {
	var all []struct {
		ID           string   `json:"kid"`
		Type         string   `json:"kty"`
		N            string   `json:"n"`
		E            string   `json:"e"`
		Endorsements []string `json:"endorsements"`
	}
	if json.Unmarshal(list, &all) != nil {
		return nil
	}
	for _, k := range all {
		var parsed jose.JSONWebKey
		plain, _ := json.Marshal(k) // it has only strings
		_ = parsed.UnmarshalJSON(plain)
		if public, ok := parsed.Key.(*rsa.PublicKey); ok {
			keys = append(keys, key{ID: k.ID, Public: x509.MarshalPKCS1PublicKey(public), Endorsements: k.Endorsements})
		}
	}
	return keys
}

// certificates returns the RSA keys of the members that are a certificate in PEM.
func certificates(members map[string]jsontext.Value) (keys []key) {
	for id, value := range members {
		var text string
		_ = json.Unmarshal(value, &text) // another value stays empty
		block, _ := pem.Decode([]byte(text))
		if block == nil {
			continue
		}
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && c.PublicKeyAlgorithm == x509.RSA {
			keys = append(keys, key{ID: id, Public: x509.MarshalPKCS1PublicKey(c.PublicKey.(*rsa.PublicKey))})
		}
	}
	return keys
}
