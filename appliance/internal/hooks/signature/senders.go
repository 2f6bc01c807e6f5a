package signature

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// Sender has all that differs between the senders of webhooks.
type Sender struct {
	// Name is "" for a sender that is checked as another one.
	Name string
	// spellings are other names that a hook may give it.
	spellings []string
	// alsoFor names the senders that are checked as this one. It is "" for most senders.
	alsoFor string
	// Deadline is how long a relay may hold the sender, which leaves time for the way there and back. It is 0 if the
	// sender waits ten seconds or more.
	Deadline time.Duration
	// knownBy is a header that only this sender has. A sender with a Deadline needs one, or knownByQuery.
	knownBy string
	// knownByQuery recognises a sender without a header of its own. It is nil for most senders.
	knownByQuery func(query string) bool
	// Asks is what the owner enters for a sender that signs with a private key, in the place of a secret. DefaultSecret
	// stands for an empty answer when a hook is created, unless it is "".
	Asks, DefaultSecret string
	// keySets returns the URLs of the public keys that a secret calls for. It is nil for a sender with a shared secret.
	keySets func(secret string) []string
	// check takes the place of Check for a sender that signs in another way than with an HMAC in one form. It is nil for most senders.
	check func(s Sender, a Arrival, secrets []string) (Proof, error)
	// maxAge and maxLead are how far the signed time may be before and after the arrival. 0 means Tolerance.
	maxAge, maxLead time.Duration
	// HasTimeInBody means that the time of the event counts as that of the signature, which therefore cannot be renewed.
	HasTimeInBody bool
	// SignsURL means that the signature covers the URL of the hook.
	SignsURL bool
	// keys returns the keys that a secret may stand for. An index means the same derivation for every secret, and has
	// nil if the secret does not allow it.
	keys func(secret string) ([][]byte, error)
	// read returns what a request claims.
	read func(r webhook.Request) (claim, error)
	// sign returns the headers with a new signature for a request that has passed Check. It gets at least one key. It is
	// nil if the old signature stays.
	sign func(r webhook.Request, keys [][]byte, url string, now time.Time) [][2]string
	// signQuery is like sign for a sender that signs in the query, and returns the whole query.
	signQuery func(r webhook.Request, secret string, now time.Time) string
	// signNew signs a request that has no signature yet, for Imitate.
	signNew firstSigner
	// tokenHeader has the secret itself, which passes in the place of a signature. It is "" for most senders.
	tokenHeader string
	// hmacHeader has an HMAC of the body in any form. It is set only for hmac:.
	hmacHeader string
	// idHeaders may have the id of an event, which no signature covers. The first one that a request has counts.
	idHeaders []string
	// signedIDHeader differs between any two events, and the signature covers it. A sender that signs a time needs one.
	signedIDHeader string
	// idField has the id of an event in the JSON of the body, if signedIDHeader differs in its resends too.
	idField string
	// onlyIfNamed means that its ids count only at a hook that names it, because other hooks rely on getting its resends.
	onlyIfNamed bool
	// isProbe recognises the unsigned requests with which the sender tests a URL. It is nil if there are none.
	isProbe func(r webhook.Request) bool
	// isChallenge recognises the signed check of a new URL, which the program answers. It is nil if there is none.
	isChallenge func(r webhook.Request) bool
	// typeFields may have the type of an event in the JSON of the body. The first one that an event has counts.
	typeFields []string
	// typeHeader has the type of an event, which no signature covers. It is "" if there is no such header.
	typeHeader string
	// HasSpacesInTypes means that the type of an event may contain a space, as in "Push Hook".
	HasSpacesInTypes bool
	// HasBranches means that the sender is a forge, whose events concern several branches.
	HasBranches bool
	// pingType is the type in the header of the event with which the sender tests a URL. It is "" if there is none.
	pingType string
	// envelope is the condition that programs expect of the JSON around the first of typeFields. It is "" for most senders.
	envelope string
	// usualHeaders are the other headers that it always sends, for Imitate. {id} and {time} stand for those of the event.
	usualHeaders []string
	// usualBody is the body of Imitate for a sender that sends no JSON. It is "" for most senders.
	usualBody string
}

// senders returns the table, which callers must not change.
var senders = sync.OnceValue(newSenders)

// newSenders builds the table. docs/dev/architecture.md says how to add a row.
func newSenders() []Sender {
	return []Sender{
		// The id is in the body, and a resend has a new time. Stripe names no limit for ordinary events.
		// Sources: docs.stripe.com/webhooks, and the npm package stripe.
		{
			Name: "stripe", keys: stripeKeys, read: readStripe, sign: signStripe, signNew: signedBy(signStripe),
			signedIDHeader: "Stripe-Signature", idField: "id", typeFields: []string{"type"},
			usualHeaders: []string{"User-Agent: Stripe/1.0 (+https://stripe.com/docs/webhooks)"},
		},

		// It waits three seconds. The id is in the body. The challenge url_verification is signed, and the program answers it.
		// Sources: docs.slack.dev/interactivity/implementing-slash-commands, the middleware SslCheck of
		// slackapi/bolt-python, and the npm package @slack/bolt.
		{
			Name: "slack", Deadline: 2500 * time.Millisecond, knownBy: "X-Slack-Signature", keys: slackKeys, read: readSlack, sign: signSlack,
			signNew: signedBy(signSlack), isProbe: isSlackProbe, isChallenge: isSlackChallenge,
			signedIDHeader: "X-Slack-Signature", idField: "event_id", typeFields: []string{"event.type", "type"}, envelope: "type=event_callback",
			usualHeaders: []string{"User-Agent: Slackbot 1.0 (+https://api.slack.com/robots)"},
		},

		// It waits five seconds, and its libraries refuse a signature after as many. The id is in the body, and a resend has a
		// new time. Sources: developer.paddle.com/webhooks/about, and the npm package @paddle/paddle-node-sdk.
		{
			Name: "paddle", Deadline: 4 * time.Second, knownBy: "Paddle-Signature", keys: paddleKeys, read: readPaddle,
			sign: signPaddle, signNew: signedBy(signPaddle), signedIDHeader: "Paddle-Signature", idField: "event_id", onlyIfNamed: true,
			typeFields: []string{"event_type"}, usualHeaders: []string{"User-Agent: Paddle", "Paddle-Version: 1"},
		},

		// The id is in Webhook-Id.
		// Sources: spec/standard-webhooks.md of standard-webhooks/standard-webhooks, and the npm package
		// standardwebhooks. For the whole secret as the key: pull request 14102 of polarsource/polar.
		{
			Name: "standard", spellings: []string{"standard-webhooks", "standardwebhooks"}, keys: standardKeys, read: readStandard,
			sign: signStandard, signNew: newStandard("Webhook-"), signedIDHeader: "Webhook-Id", typeFields: []string{"type"},
		},

		// The id is in Svix-Id. Svix adds no type to a body, and these fields are what most of its customers choose.
		// Sources: docs.svix.com/retries, and the npm package svix.
		{
			Name: "svix", keys: standardKeys, read: readStandard, sign: signStandard, signNew: newStandard("Svix-"),
			signedIDHeader: "Svix-Id", typeFields: []string{"type", "event_type"},
		},

		// Two steps of one call can have equal forms.
		// Sources: twilio.com/docs/usage/webhooks/webhooks-connection-overrides, and the npm package twilio.
		{
			Name: "twilio", SignsURL: true, keys: plainKeys, read: readTwilio, sign: signTwilio, signNew: newTwilio, idHeaders: []string{"I-Twilio-Idempotency-Token"},
			usualHeaders: []string{"User-Agent: TwilioProxy/1.1"},
		},

		// Two events can have equal bodies. The ping is a signed event, and the program gets it.
		// Sources: docs.github.com/webhooks/using-webhooks/best-practices-for-using-webhooks, and the npm package
		// @octokit/webhooks-methods.
		{
			Name: "github", spellings: []string{"gitea", "forgejo"}, alsoFor: "Gitea and Forgejo",
			keys: plainKeys, read: readHub("X-Hub-Signature-256"), signNew: newGitHub,
			idHeaders: []string{"X-GitHub-Delivery"}, typeHeader: "X-GitHub-Event", pingType: "ping", HasBranches: true,
			usualHeaders: []string{
				"User-Agent: GitHub-Hookshot/0000000", "X-GitHub-Hook-ID: 1",
				"X-GitHub-Hook-Installation-Target-ID: 1", "X-GitHub-Hook-Installation-Target-Type: repository",
			},
		},

		// Gitea and Forgejo wait five seconds. Both send this header, and GitHub's.
		// Sources: DELIVER_TIMEOUT in their settings, and services/webhook in their source.
		{Deadline: 4 * time.Second, knownBy: "X-Gitea-Delivery"},

		// It sends its secret token as it is, and signs as Standard Webhooks does if it has a signing token. Events that
		// cause each other share X-Gitlab-Event-UUID, so that is no id.
		// The type has two names, such as push in the body and Push Hook in the header. Most system hooks have event_name.
		// Sources: docs.gitlab.com/user/project/integrations/webhooks, and docs.gitlab.com/administration/system_hooks.
		{
			Name: "gitlab", keys: gitLabKeys, read: readStandard, sign: signStandard, signNew: newGitLab, tokenHeader: "X-Gitlab-Token",
			signedIDHeader: "Webhook-Id", idHeaders: []string{"Webhook-Id", "Idempotency-Key"},
			typeFields: []string{"object_kind", "event_name"}, typeHeader: "X-Gitlab-Event", HasSpacesInTypes: true, HasBranches: true,
			usualHeaders: []string{
				"User-Agent: GitLab/18.0.0", "X-Gitlab-Instance: https://gitlab.example", "X-Gitlab-Event-UUID: {id}", "X-Gitlab-Webhook-UUID: {id}",
			},
		},

		// The first id is that of Cloud, and the second that of Data Center. Neither promises that a resend keeps it.
		// Sources: support.atlassian.com/bitbucket-cloud/docs/manage-webhooks, and "Event payload" for Data Center.
		{
			Name: "bitbucket", keys: plainKeys, read: readHub("X-Hub-Signature"), signNew: newHub("X-Hub-Signature"),
			idHeaders: []string{"X-Request-UUID", "X-Request-Id"}, typeHeader: "X-Event-Key", pingType: "diagnostics:ping", HasBranches: true,
			usualHeaders: []string{"User-Agent: Bitbucket-Webhooks/2.0", "X-Hook-UUID: {id}", "X-Attempt-Number: 1"},
		},

		// It waits five seconds, of which the connection may take one.
		// Source: shopify.dev/docs/apps/build/webhooks/verify-deliveries.
		{
			Name: "shopify", Deadline: 4 * time.Second, knownBy: "X-Shopify-Hmac-Sha256", keys: plainKeys, read: readShopify, signNew: newBase64("X-Shopify-Hmac-Sha256"),
			idHeaders: []string{"X-Shopify-Webhook-Id"}, typeHeader: "X-Shopify-Topic",
			usualHeaders: []string{
				"User-Agent: Shopify-Captain-Hook", "X-Shopify-Shop-Domain: example.myshopify.com", "X-Shopify-API-Version: 2026-10",
				"X-Shopify-Event-Id: {id}", "X-Shopify-Triggered-At: {time}",
			},
		},

		// A request has any number of events, each with its own type and time. The test of a URL is signed, and has an empty list.
		// Sources: developers.line.biz/en/docs/messaging-api/receiving-messages, and the npm package @line/bot-sdk.
		{
			Name: "line", keys: plainKeys, read: readLINE, signNew: newBase64(lineHeader), HasTimeInBody: true, maxAge: time.Hour,
			usualHeaders: []string{"User-Agent: LineBotWebhook/2.0"},
		},

		// It waits five seconds, and then sends the same body again. Its handshake is signed.
		// Sources: the guide to access of developers.weixin.qq.com/doc/offiaccount, and the npm package wechat.
		{
			Name: "wechat", Deadline: 4 * time.Second, knownByQuery: isWeChatQuery, keys: weChatKeys, read: readWeChat, check: checkWeChat,
			signQuery: signWeChat, signNew: newWeChat, isChallenge: isWeChatHandshake, usualBody: weChatMessage,
			maxAge: 10 * time.Minute, maxLead: 10 * time.Minute,
		},

		// Source: "Authenticate requests from the Bot Connector service to your bot", in the manual of Azure's Bot Service.
		{
			Name: "teams", Asks: "App ID of the bot", keys: teamsKeys, read: readNothing, check: checkBearer(checkTeams),
			keySets: func(string) []string { return []string{teamsKeySet} }, signNew: leaveUnsigned, typeFields: []string{"type"},
		},

		// Source: developers.google.com/workspace/chat/verify-requests-from-chat.
		{
			Name: "googlechat", spellings: []string{"google-chat"}, keys: googleChatKeys, read: readNothing, check: checkBearer(checkGoogleChat),
			Asks: "project number, or the word url if the app's Authentication Audience is its endpoint URL", DefaultSecret: ownURL,
			keySets: googleChatKeySets, SignsURL: true, signNew: leaveUnsigned, typeFields: []string{"type"},
		},

		// Linear and PagerDuty wait five seconds, and then send the event again. A hook checks them with hmac:.
		{Deadline: 4 * time.Second, knownBy: "Linear-Signature"},
		{Deadline: 4 * time.Second, knownBy: "X-PagerDuty-Signature", idHeaders: []string{"X-Webhook-Id"}},

		// Sentry waits one second, and stops sending after many timeouts. A hook checks it with hmac:.
		// Source: sentry.io/changelog/2023-10-3-change-to-integration-platform-webhook-handling.
		{Deadline: 500 * time.Millisecond, knownBy: "Sentry-Hook-Signature"},
	}
}

// Of returns the sender with a name, in any case. Beside those in the table, there are hmac:HEADER, token, token:HEADER
// and wechat:safe.
func Of(name string) (Sender, error) {
	name = strings.ToLower(name)
	switch name {
	case tokenName:
		return tokenSender(authorization)
	case safeWeChatName:
		return safeWeChat()
	}
	if header, ok := strings.CutPrefix(name, tokenName+":"); ok {
		return tokenSender(header)
	}
	if kind, header, _ := strings.Cut(name, ":"); kind == hmacName {
		return hmacSender(header)
	}
	for _, s := range named() {
		if s.Name == name || slices.Contains(s.spellings, name) {
			return s, nil
		}
	}
	return Sender{}, errUnknown{}
}

// errUnknown builds its text only if it is shown, since each request to a hook without a sender gets this error.
type errUnknown struct{}

func (errUnknown) Error() string { return "want " + Names() }

// named returns the senders that a hook can name. Callers must not change them.
var named = sync.OnceValue(func() []Sender {
	return slices.DeleteFunc(newSenders(), func(s Sender) bool { return s.Name == "" })
})

// Names returns the senders that Of knows, as a list in a sentence.
func Names() string {
	var names []string
	for _, s := range named() {
		if s.alsoFor != "" {
			s.Name += " (also for " + s.alsoFor + ")"
		}
		names = append(names, s.Name)
	}
	return orList(append(names, hmacName+":HEADER", tokenName))
}

// NamesWithTypes is like Names for the senders that have types of event, each with the usual place of the type.
func NamesWithTypes() string {
	var names []string
	for _, s := range named() {
		if s.HasTypes() {
			names = append(names, s.Name+" ("+slices.Concat(s.typeFields, []string{s.typeHeader})[0]+")")
		}
	}
	return orList(names)
}

func orList(items []string) string {
	last := len(items) - 1
	return strings.Join(items[:last], ", ") + " or " + items[last]
}

// DeadlineOf returns the Deadline of the sender that the headers or the query of a request show, or 0. Nothing proves that
// sender.
func DeadlineOf(h http.Header, query string) time.Duration {
	for _, s := range senders() {
		isInQuery := s.knownByQuery != nil && s.knownByQuery(query)
		isInHeader := s.knownBy != "" && h.Get(s.knownBy) != ""
		if isInQuery || isInHeader {
			return s.Deadline
		}
	}
	return 0
}

// IDOf returns the header that has the id of an event, for the sender that the headers of a request show. Nothing proves
// that sender. Names such as X-Request-Id are in common use, so they count only beside the sender's header for the type,
// or else the one that it is known by.
func IDOf(r webhook.Request) (name, value string) {
	for _, s := range senders() {
		own := cmp.Or(s.typeHeader, s.knownBy)
		_, err := header(r, own)
		isOtherSender := own != "" && err != nil
		if isOtherSender || s.onlyIfNamed {
			continue
		}
		for _, name := range append([]string{s.signedIDHeader}, s.idHeaders...) {
			if value, err := header(r, name); name != "" && err == nil {
				return name, value
			}
		}
	}
	return "", ""
}

// SignsAnew reports whether the program of a hook that names the sender gets a fresh signature with each try of a request.
func (s Sender) SignsAnew(r webhook.Request) bool {
	if s.sign == nil && s.signQuery == nil {
		return false
	}
	_, err := s.read(r)
	return err == nil
}

// Renewable returns the name of the sender that the headers of a request show, if SignsAnew holds for it, or else "".
func Renewable(r webhook.Request) string {
	for _, s := range named() {
		_, err := header(r, s.signedIDHeader)
		hasOwnHeader := s.signedIDHeader == "" || err == nil // several senders share one format
		if hasOwnHeader && s.SignsAnew(r) {
			return s.Name
		}
	}
	return ""
}

// CheckSecret returns an error if the sender never has such a secret. The error does not contain it.
func (s Sender) CheckSecret(secret string) error {
	_, err := s.keys(secret)
	return err
}

// IsProbe reports whether a request is an unsigned test of the URL, which wants a 200 and has no event. Anybody can send one.
func (s Sender) IsProbe(r webhook.Request) bool { return s.isProbe != nil && s.isProbe(r) }
