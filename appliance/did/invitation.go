package did

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
)

// Invitation returns a link that invites to write to id, in the protocol out-of-band 2.0. It begins with endpoint, and is
// the same each time.
func (id ID) Invitation(endpoint string) string {
	const format = `{"type":"https://didcomm.org/out-of-band/2.0/invitation","id":"%x","from":%s,"body":{"accept":["didcomm/v2"]}}`
	sum := sha256.Sum256([]byte(id))
	from, _ := json.Marshal(string(id))                // each string can be encoded
	message := fmt.Appendf(nil, format, sum[:6], from) // the id is short, for the sake of the QR code
	return endpoint + "?_oob=" + base64.RawURLEncoding.EncodeToString(message)
}

// FormEndpoints returns the endpoints at which a browser could write to id, as far as the DID itself tells. If there is
// none, the error says why.
func (id ID) FormEndpoints() (endpoints []string, err error) {
	party, err := id.Party()
	if err != nil && !errors.Is(err, ErrElsewhere) {
		return nil, err
	}
	if !slices.ContainsFunc(party.Agreement, func(k AgreementKey) bool { return k.Curve == X25519 && k.Key != nil }) {
		return nil, errors.New("the DID does not contain an X25519 key")
	}
	for _, route := range party.Routes {
		if len(route.RoutingKeys) == 0 && isSecureContext(route.URI) { // a mediator needs a second envelope
			endpoints = append(endpoints, route.URI)
		}
	}
	if len(endpoints) == 0 {
		return nil, errors.New("the DID names no relay with HTTPS or an onion address, which a browser needs to encrypt")
	}
	return endpoints, nil
}

// isSecureContext reports whether a page at a URL has WebCrypto. At an onion name, only Tor Browser has it.
func isSecureContext(page string) bool {
	u, err := url.Parse(strings.ToLower(page))
	if err != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	topLevel := path.Ext("." + u.Hostname())
	return u.Scheme == "https" || u.Scheme == "http" && (ip.IsLoopback() || topLevel == ".localhost" || topLevel == ".onion")
}
