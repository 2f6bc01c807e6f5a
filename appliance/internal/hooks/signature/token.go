package signature

import (
	"cmp"
	"crypto/hmac"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/hooks/hookheader"
	"github.com/holdmail/holdmail/appliance/webhook"
)

const (
	tokenName     = "token"
	authorization = "Authorization"
)

var headerName = lazy.Regexp(`^[\w.-]{1,100}$`)

// chosenHeader returns the canonical name of a header that the owner has chosen. want and example are for its errors.
func chosenHeader(name, want, example string) (string, error) {
	name = http.CanonicalHeaderKey(name)
	_, exampleName, _ := strings.Cut(example, ":")
	switch {
	case !headerName().MatchString(name):
		return "", fmt.Errorf("want %s and the name of a header, such as %s", want, example)
	case hookheader.IsForRelay(name), name == "Host", name == "Content-Length", strings.HasPrefix(name, "Holdmail-"):
		return "", fmt.Errorf("the header %s is not passed on: choose another, such as %s", name, exampleName)
	}
	return name, nil
}

// tokenSender returns the sender that has the secret itself in a header, and signs nothing.
func tokenSender(header string) (Sender, error) {
	header, err := chosenHeader(header, "token, or token:", "token:X-Deploy-Token")
	if err != nil {
		return Sender{}, err
	}
	name, scheme := tokenName+":"+header, ""
	if header == authorization {
		name, scheme = tokenName, "Bearer "
	}
	return Sender{
		Name: name, keys: plainKeys, tokenHeader: header,
		read: func(webhook.Request) (claim, error) { return claim{}, errWrongToken },
		signNew: func(r *webhook.Request, _ string, keys [][]byte, _ time.Time) {
			r.Headers = append(r.Headers, [2]string{header, scheme + string(keys[0])})
		},
	}, nil
}

// IsUnlisted reports whether only a token or an HMAC is known of the sender, and not how it tells its events apart.
func (s Sender) IsUnlisted() bool { return strings.HasPrefix(s.Name, tokenName) || s.hmacHeader != "" }

// hasToken reports whether a request has one of the secrets as its token.
func (s Sender) hasToken(r webhook.Request, secrets []string) bool {
	token, err := header(r, s.tokenHeader)
	if s.tokenHeader == "" || err != nil {
		return false
	}
	bare := token
	if scheme, rest, _ := strings.Cut(token, " "); s.tokenHeader == authorization && strings.EqualFold(scheme, "Bearer") {
		bare = cmp.Or(strings.TrimSpace(rest), token)
	}
	return slices.ContainsFunc(secrets, func(secret string) bool {
		return hmac.Equal([]byte(token), []byte(secret)) || hmac.Equal([]byte(bare), []byte(secret))
	})
}
