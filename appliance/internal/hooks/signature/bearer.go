package signature

import (
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// Teams and Google Chat send Authorization: Bearer <JWT>, which they sign with a private key. One token may serve many
// events, and does not cover the body. In the place of a secret, a hook has the audience that a token must name.

// ErrNoKeys means that only a newer list of the sender's keys can decide. The status of pull has its text.
var ErrNoKeys = errors.New("the public keys of the sender are not fetched yet")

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

// claims are the members of a token that some sender's check needs. This package reads them itself, because the relay
// imports it, and must not have the ciphers of go-jose.
type claims struct {
	Issuer        string   `json:"iss"`
	Audience      audience `json:"aud"`
	Expiry        float64  `json:"exp"` // the times are in Unix seconds
	NotBefore     float64  `json:"nbf"`
	IssuedAt      float64  `json:"iat"`
	Email         string   `json:"email"`
	EmailVerified bool     `json:"email_verified"`
	ServiceURL    string   `json:"serviceurl"`
	OldServiceURL string   `json:"serviceUrl"`
}

// audience is a text or a list in JSON.
type audience []string

// UnmarshalJSON implements json.Unmarshaler.
func (a *audience) UnmarshalJSON(text []byte) error {
	if text[0] == '[' {
		return json.Unmarshal(text, (*[]string)(a))
	}
	*a = audience{""}
	return json.Unmarshal(text, &(*a)[0])
}

// bearerOf returns the token of a request, and its unverified claims.
func bearerOf(r webhook.Request) (token string, c claims, err error) {
	value, err := header(r, authorization)
	if err != nil {
		return "", c, err
	}
	scheme, token, _ := strings.Cut(value, " ")
	if parts := strings.SplitN(token, ".", 4); len(parts) == 3 && strings.EqualFold(scheme, "Bearer") {
		if payload, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil && json.Unmarshal(payload, &c) == nil {
			return token, c, nil
		}
	}
	return "", c, errors.New("its header Authorization does not have Bearer and a JWT")
}

// HasExpiringToken reports whether a request has a bearer token with an expiry, whoever its sender is.
func HasExpiringToken(r webhook.Request) bool {
	_, c, err := bearerOf(r)
	return err == nil && c.Expiry > 0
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
		endorsed, err := a.VerifyToken(d.keySet, token)
		switch {
		case err != nil:
			return Proof{}, err
		case len(endorsed) > 0 && !slices.Contains(endorsed, d.channel):
			return Proof{}, fmt.Errorf("the key of its token may not sign for the channel %.40q", d.channel)
		}
		return Proof{Signed: [][]byte{a.Request.Body}, Timed: true}, nil // the body has the id and the time of the event
	}
}

func (c claims) checkTime(received time.Time, grace time.Duration) error {
	switch arrival := float64(received.Unix()); {
	case c.Expiry <= 0:
		return errors.New("its token never expires")
	case arrival > c.Expiry+grace.Seconds():
		late := time.Duration(arrival-c.Expiry) * time.Second
		return fmt.Errorf("its token had expired %v before the relay received it: it is a replay, or a clock was wrong then", late)
	case max(c.NotBefore, c.IssuedAt) > arrival+Tolerance.Seconds():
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
	isForURL := slices.ContainsFunc(a.URLs, func(hook string) bool { return slices.Contains(c.Audience, hook+a.Below) })
	account := googleChat // any Google account can get a token for any audience
	if projectNumber().MatchString(audience) {
		account = "service-" + audience + "@gcp-sa-gsuiteaddons.iam.gserviceaccount.com"
	} else if audience != ownURL {
		isForURL = slices.Contains(c.Audience, audience)
	}
	switch isNumber := account != googleChat; {
	case c.Issuer == googleChat && isNumber && slices.Contains(c.Audience, audience):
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
