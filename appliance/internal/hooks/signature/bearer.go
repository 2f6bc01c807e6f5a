package signature

import (
	"cmp"
	"crypto/rsa"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// Teams and Google Chat send Authorization: Bearer <JWT>, which they sign with a private key. One token may serve many
// events, and does not cover the body. In the place of a secret, a hook has the audience that a token must name.

// ErrNoKeys means that only a newer list of the sender's keys can decide. The status of pull has its text.
var ErrNoKeys = errors.New("the public keys of the sender are not fetched yet")

// PublicKey is a key that a sender has published.
type PublicKey struct {
	*rsa.PublicKey
	Endorsements []string // the channels of a bot for which it may sign; empty means all
}

// UsesPublicKeys reports whether the sender signs with a private key, so that pull cannot sign anew.
func (s Sender) UsesPublicKeys() bool { return s.keySets != nil }

// KeySets returns the URLs of the public keys that Check may ask for.
func (s Sender) KeySets(secrets []string) (urls []string) {
	if s.keySets == nil {
		return nil
	}
	for _, secret := range secrets {
		urls = append(urls, s.keySets(secret)...)
	}
	return urls
}

// claims are the members of a token that some sender's check needs.
type claims struct {
	jwt.Claims
	Email         string `json:"email"`
	EmailVerified bool   `json:"email_verified"`
	ServiceURL    string `json:"serviceurl"`
	OldServiceURL string `json:"serviceUrl"`
}

// bearerOf returns the token of a request, and its unverified claims.
func bearerOf(r webhook.Request) (token *jwt.JSONWebToken, c claims, err error) {
	value, err := header(r, authorization)
	if err != nil {
		return nil, c, err
	}
	scheme, text, _ := strings.Cut(value, " ")
	token, err = jwt.ParseSigned(text, []jose.SignatureAlgorithm{jose.RS256})
	if err != nil || !strings.EqualFold(scheme, "Bearer") || token.UnsafeClaimsWithoutVerification(&c) != nil {
		return nil, c, errors.New("its header Authorization does not have Bearer and a JWT with RS256")
	}
	return token, c, nil
}

// HasExpiringToken reports whether a request has a bearer token with an expiry, whoever its sender is.
func HasExpiringToken(r webhook.Request) bool {
	_, c, err := bearerOf(r)
	return err == nil && c.Expiry != nil
}

// demand is what the claims of a token leave to check.
type demand struct {
	keySet  string        // must have its key
	grace   time.Duration // how long after its expiry it may arrive
	channel string        // must be endorsed by a key that has endorsements
}

// checkBearer returns the check of a sender. accept checks the claims for one audience. The key comes last, so that only a
// token that is right in all else can cause a call for keys.
func checkBearer(accept func(c claims, a Arrival, audience string) (demand, error)) func(Sender, Arrival, []string) (Proof, error) {
	return func(_ Sender, a Arrival, audiences []string) (Proof, error) {
		token, c, err := bearerOf(a.Request)
		if err != nil {
			return Proof{}, err
		}
		d, err := demand{}, ErrWrong
		for _, audience := range audiences {
			if d, err = accept(c, a, audience); err == nil {
				break
			}
		}
		if err := cmp.Or(err, c.checkTime(a.Received, d.grace)); err != nil {
			return Proof{}, err
		}
		key, err := a.Key(d.keySet, token.Headers[0].KeyID)
		switch {
		case err != nil:
			return Proof{}, err
		case token.Claims(key.PublicKey) != nil:
			return Proof{}, errors.New("the signature of its token does not match the sender's key")
		case len(key.Endorsements) > 0 && !slices.Contains(key.Endorsements, d.channel):
			return Proof{}, fmt.Errorf("the key of its token may not sign for the channel %.40q", d.channel)
		}
		return Proof{Signed: [][]byte{a.Request.Body}, Timed: true}, nil // the body has the id and the time of the event
	}
}

func (c claims) checkTime(received time.Time, grace time.Duration) error {
	switch latest := received.Add(Tolerance); {
	case c.Expiry == nil:
		return errors.New("its token never expires")
	case received.After(c.Expiry.Time().Add(grace)):
		return fmt.Errorf("its token had expired %v before the relay received it: it is a replay, or a clock was wrong then", received.Sub(c.Expiry.Time()).Round(time.Second))
	case c.NotBefore.Time().After(latest), c.IssuedAt.Time().After(latest):
		return errors.New("its token was not valid yet when the relay received it: a clock was wrong then")
	}
	return nil
}

func (c claims) wrongIssuer() error {
	return fmt.Errorf("its token is from another issuer, %.80q", c.Issuer)
}

const (
	teamsKeySet = "https://login.botframework.com/v1/.well-known/openidconfiguration"
	teamsIssuer = "https://api.botframework.com"
)

func teamsKeys(secret string) ([][]byte, error) {
	if strings.ContainsAny(secret, "~. ") {
		return nil, errors.New("want the bot's App ID, such as 12345678-90ab-cdef-1234-567890abcdef, and not its client secret")
	}
	return plainKeys(secret)
}

func checkTeams(c claims, a Arrival, appID string) (demand, error) {
	var activity struct {
		ServiceURL string `json:"serviceUrl"`
		Channel    string `json:"channelId"`
	}
	// Some programs ignore the case of a name, so a second spelling is refused as a duplicate.
	err := json.Unmarshal(a.Request.Body, &activity, json.MatchCaseInsensitiveNames(true), jsontext.AllowInvalidUTF8(true))
	switch {
	case c.Issuer != teamsIssuer:
		return demand{}, c.wrongIssuer()
	case !slices.ContainsFunc(c.Audience, func(named string) bool { return strings.EqualFold(named, appID) }):
		return demand{}, errors.New("its token is for another App ID than that of the hook")
	case err != nil || activity.ServiceURL == "" || activity.ServiceURL != cmp.Or(c.ServiceURL, c.OldServiceURL):
		return demand{}, errors.New("its body does not have the serviceUrl that its token names")
	}
	return demand{teamsKeySet, Tolerance, activity.Channel}, nil
}

const (
	googleKeySet     = "https://www.googleapis.com/oauth2/v3/certs"
	googleChatKeySet = "https://www.googleapis.com/service_accounts/v1/metadata/x509/" + googleChat
	googleChat       = "chat@system.gserviceaccount.com"
	// ownURL is the audience of a Chat app that names the URL of its hook.
	ownURL = "url"
)

var projectNumber = lazy.Regexp(`^[0-9]+$`)

func googleChatKeys(secret string) ([][]byte, error) {
	if secret != ownURL && !projectNumber().MatchString(secret) && !hasAnyPrefix(secret, "https://", "http://") {
		return nil, errors.New("want the number of the app's project, or the word url if its Authentication Audience is the endpoint URL")
	}
	return plainKeys(secret)
}

func googleChatKeySets(audience string) []string {
	if projectNumber().MatchString(audience) {
		return []string{googleChatKeySet, googleKeySet}
	}
	return []string{googleKeySet}
}

// checkGoogleChat accepts a token of Chat for a URL, a token of Chat for the number of a project, and a token of that
// project's Workspace add-on for the URL of the hook.
func checkGoogleChat(c claims, a Arrival, audience string) (demand, error) {
	const grace = time.Minute
	isForURL := slices.ContainsFunc(a.URLs, func(hook string) bool { return c.Audience.Contains(hook + a.Below) })
	account := googleChat // any Google account can get a token for any audience
	if projectNumber().MatchString(audience) {
		account = "service-" + audience + "@gcp-sa-gsuiteaddons.iam.gserviceaccount.com"
	} else if audience != ownURL {
		isForURL = c.Audience.Contains(audience)
	}
	switch isNumber := account != googleChat; {
	case c.Issuer == googleChat && isNumber && c.Audience.Contains(audience):
		return demand{keySet: googleChatKeySet, grace: grace}, nil
	case c.Issuer == googleChat:
		return demand{}, errors.New("its token is for a project number that the hook does not have: enter your app's with holdmail hook secret")
	case strings.TrimPrefix(c.Issuer, "https://") != "accounts.google.com":
		return demand{}, c.wrongIssuer()
	case c.Email == googleChat && isNumber:
		return demand{}, errors.New("its token is for a URL, and the hook has a project number: set the app's Authentication Audience to Project Number")
	case c.Email != account || !c.EmailVerified:
		return demand{}, errors.New("its token is not from Google Chat, nor from an add-on with the project number of the hook")
	case !isForURL:
		return demand{}, errors.New("its token is for another URL than that of the hook")
	}
	return demand{keySet: googleKeySet, grace: grace}, nil
}
