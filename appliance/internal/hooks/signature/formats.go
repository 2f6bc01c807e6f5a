package signature

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/url"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// Stripe sends Stripe-Signature: t=<time>,v1=<hex>, with a v1 for each secret that is in use.

func stripeKeys(secret string) ([][]byte, error) {
	if hasAnyPrefix(secret, "sk_", "pk_", "rk_") {
		return nil, errors.New("this is a key for Stripe's API: want the signing secret of the endpoint, which starts with whsec_")
	}
	return plainKeys(secret)
}

func stripeText(time string, body []byte) [][]byte { return [][]byte{[]byte(time + "."), body} }

func readStripe(r webhook.Request) (claim, error) {
	c, err := readItems(r, "Stripe-Signature", ",", "t", "v1")
	c.signed = stripeText(c.time, r.Body)
	return c, err
}

// readItems reads a header that lists a time and signatures with SHA-256 in hex, each as name=value.
func readItems(r webhook.Request, headerName, separator, timeName, macName string) (c claim, err error) {
	value, err := header(r, headerName)
	if err != nil {
		return c, err
	}
	for item := range strings.SplitSeq(value, separator) {
		switch name, text, _ := strings.Cut(strings.TrimSpace(item), "="); name {
		case timeName:
			c.time = text
		case macName:
			c.macs = append(c.macs, fromHex(text))
		}
	}
	if c.time == "" {
		return c, errors.New("its " + headerName + " has no time")
	}
	c.hash = sha256.New
	return c, nil
}

func signStripe(r webhook.Request, keys [][]byte, _ string, now time.Time) [][2]string {
	sum := mac(sha256.New, keys[0], stripeText(unix(now), r.Body))
	return [][2]string{{"Stripe-Signature", "t=" + unix(now) + ",v1=" + hex.EncodeToString(sum)}}
}

// Paddle sends Paddle-Signature: ts=<time>;h1=<hex>, with an h1 for each secret that is in use.

func paddleKeys(secret string) ([][]byte, error) {
	if hasAnyPrefix(secret, "pdl_live_apikey_", "pdl_sdbx_apikey_") {
		return nil, errors.New("this is a key for Paddle's API: want the secret key of the notification destination, which starts with pdl_ntfset_")
	}
	return plainKeys(secret)
}

func paddleText(time string, body []byte) [][]byte { return [][]byte{[]byte(time + ":"), body} }

func readPaddle(r webhook.Request) (claim, error) {
	c, err := readItems(r, "Paddle-Signature", ";", "ts", "h1")
	c.signed = paddleText(c.time, r.Body)
	return c, err
}

func signPaddle(r webhook.Request, keys [][]byte, _ string, now time.Time) [][2]string {
	sum := mac(sha256.New, keys[0], paddleText(unix(now), r.Body))
	return [][2]string{{"Paddle-Signature", "ts=" + unix(now) + ";h1=" + hex.EncodeToString(sum)}}
}

// Slack sends X-Slack-Request-Timestamp: <time> and X-Slack-Signature: v0=<hex>.

func slackKeys(secret string) ([][]byte, error) {
	if hasAnyPrefix(secret, "xoxb-", "xoxp-", "xapp-") {
		return nil, errors.New("this is a token for Slack's API: want the Signing Secret of the app")
	}
	return plainKeys(secret)
}

func slackText(time string, body []byte) [][]byte { return [][]byte{[]byte("v0:" + time + ":"), body} }

func readSlack(r webhook.Request) (claim, error) {
	value, errValue := header(r, "X-Slack-Signature")
	at, errTime := header(r, "X-Slack-Request-Timestamp")
	macs := [][]byte{fromHex(strings.TrimPrefix(value, "v0="))}
	return claim{hash: sha256.New, signed: slackText(at, r.Body), time: at, macs: macs}, cmp.Or(errValue, errTime)
}

func signSlack(r webhook.Request, keys [][]byte, _ string, now time.Time) [][2]string {
	sum := mac(sha256.New, keys[0], slackText(unix(now), r.Body))
	return [][2]string{{"X-Slack-Request-Timestamp", unix(now)}, {"X-Slack-Signature", "v0=" + hex.EncodeToString(sum)}}
}

// isSlackProbe recognises the check of the certificate. Slack sends it as a form, and formerly did as a GET.
func isSlackProbe(r webhook.Request) bool {
	if len(r.Values("X-Slack-Signature")) > 0 {
		return false
	}
	text := r.Query()
	if len(r.Body) > 0 {
		text = string(r.Body)
	}
	form, err := url.ParseQuery(text)
	return err == nil && form.Get("ssl_check") == "1"
}

// Standard Webhooks sends Webhook-Id, Webhook-Timestamp, and Webhook-Signature: v1,<base64> with spaces between several.
// Svix sends the same with Svix- in the place of Webhook-.

// textSecret matches a secret that can be a key as it is. polar_whs_ is the prefix of Polar's older secrets.
var textSecret = lazy.Regexp(`(whsec|polar_whs)_\S+$`)

// standardKeys returns the key of the specification, and the whole text of the secret, which some senders use instead.
// Supabase shows a secret with the version of the signature before it.
func standardKeys(secret string) ([][]byte, error) {
	encoded := strings.TrimPrefix(strings.TrimPrefix(secret, "v1,"), "whsec_")
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	switch {
	case err == nil && len(key) > 0:
		return [][]byte{key, []byte(secret)}, nil
	case err != nil && textSecret().MatchString(secret):
		return [][]byte{nil, []byte(secret)}, nil
	}
	return nil, errors.New("want the signing secret of the endpoint, which starts with whsec_ and has no spaces")
}

func standardText(id, time string, body []byte) [][]byte {
	return [][]byte{[]byte(id + "." + time + "."), body}
}

// standardPrefixes returns the beginnings of the names under which a request has a signature. It returns at least one.
func standardPrefixes(r webhook.Request) (prefixes []string) {
	for _, prefix := range []string{"Svix-", "Webhook-"} {
		if _, err := header(r, prefix+"Signature"); err == nil {
			prefixes = append(prefixes, prefix)
		}
	}
	if len(prefixes) == 0 {
		return []string{"Webhook-"}
	}
	return prefixes
}

func readStandard(r webhook.Request) (claim, error) {
	prefix := standardPrefixes(r)[0]
	value, errValue := header(r, prefix+"Signature")
	id, errID := header(r, prefix+"Id")
	at, errTime := header(r, prefix+"Timestamp")
	c := claim{hash: sha256.New, signed: standardText(id, at, r.Body), time: at}
	for item := range strings.FieldsSeq(value) {
		if text, ok := strings.CutPrefix(item, "v1,"); ok {
			c.macs = append(c.macs, fromBase64(text))
		}
	}
	return c, cmp.Or(errValue, errID, errTime)
}

// signStandard signs only the id that readStandard has checked.
func signStandard(r webhook.Request, keys [][]byte, _ string, now time.Time) (headers [][2]string) {
	prefixes := standardPrefixes(r)
	id, _ := header(r, prefixes[0]+"Id")
	var items []string
	for _, key := range keys {
		items = append(items, "v1,"+base64.StdEncoding.EncodeToString(mac(sha256.New, key, standardText(id, unix(now), r.Body))))
	}
	value := strings.Join(items, " ")
	for _, prefix := range prefixes {
		headers = append(headers, [][2]string{{prefix + "Id", id}, {prefix + "Timestamp", unix(now)}, {prefix + "Signature", value}}...)
	}
	return headers
}

// GitHub sends X-Hub-Signature-256: sha256=<hex>, of the body alone. It never grows old. Bitbucket sends the same as
// X-Hub-Signature.

func readHub(name string) func(webhook.Request) (claim, error) {
	return func(r webhook.Request) (claim, error) {
		value, err := header(r, name)
		return claim{hash: sha256.New, signed: [][]byte{r.Body}, orSigned: giteaPayload(r), macs: [][]byte{fromHex(strings.TrimPrefix(value, "sha256="))}}, err
	}
}

// giteaPayload returns the payload of a form from Gitea, which signs that in the place of the body. It returns nil unless
// the payload alone gives the exact body, so that the signature still covers each byte.
func giteaPayload(r webhook.Request) [][]byte {
	if len(r.Values("X-Gitea-Delivery")) == 0 {
		return nil
	}
	escaped, isForm := strings.CutPrefix(string(r.Body), "payload=")
	if !isForm {
		return nil
	}
	payload, err := url.QueryUnescape(escaped)
	if err != nil || url.QueryEscape(payload) != escaped {
		return nil
	}
	return [][]byte{[]byte(payload)}
}

// Shopify sends X-Shopify-Hmac-Sha256: <base64>, of the body alone.

func readShopify(r webhook.Request) (claim, error) {
	value, err := header(r, "X-Shopify-Hmac-Sha256")
	return claim{hash: sha256.New, signed: [][]byte{r.Body}, macs: [][]byte{fromBase64(value)}}, err
}

// LINE sends X-Line-Signature: <base64>, of the body alone. The time of the newest event in it counts.

const lineHeader = "X-Line-Signature"

func readLINE(r webhook.Request) (claim, error) {
	value, err := header(r, lineHeader)
	c := claim{hash: sha256.New, signed: [][]byte{r.Body}, macs: [][]byte{fromBase64(value)}}
	if err != nil {
		return c, err
	}
	var body struct {
		Events []struct{ Timestamp int64 } // in Unix milliseconds
	}
	_ = json.Unmarshal(r.Body, &body) // any other body has no events
	var newest int64
	for _, e := range body.Events {
		newest = max(newest, e.Timestamp)
	}
	if newest > 0 {
		c.time = unix(time.UnixMilli(newest))
	}
	return c, nil
}

// gitLabKeys accepts a signing token, and any text as a secret token.
func gitLabKeys(secret string) ([][]byte, error) {
	if keys, err := standardKeys(secret); err == nil {
		return keys, nil
	}
	keys, err := plainKeys(secret)
	return append([][]byte{nil}, keys...), err
}

// fromHex returns nil for a malformed text, which no signature equals.
func fromHex(text string) []byte {
	b, err := hex.DecodeString(text)
	if err != nil {
		return nil
	}
	return b
}

// fromBase64 is like fromHex.
func fromBase64(text string) []byte {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	return b
}
