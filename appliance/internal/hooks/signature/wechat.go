package signature

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// WeChat sends signature, timestamp and nonce in the query. They do not cover the body. In its safe mode, msg_signature also
// covers the element Encrypt of the body.

const (
	weChatEcho     = "echostr" // the parameter of the handshake, which WeChat wants back
	safeWeChatName = "wechat:safe"
	weChatMessage  = "<xml><ToUserName>gh_test</ToUserName><FromUserName>test</FromUserName><CreateTime>1</CreateTime>" +
		"<MsgType>text</MsgType><Content>test</Content><MsgId>1</MsgId></xml>"
)

var weChatAESKey = lazy.Regexp(`^[A-Za-z0-9]{43}$`)

func weChatKeys(secret string) ([][]byte, error) {
	if weChatAESKey().MatchString(secret) {
		return nil, errors.New("this is the EncodingAESKey: want the Token, which has 3 to 32 letters and digits")
	}
	return plainKeys(secret)
}

func weChatSum(texts ...string) string {
	sum := sha1.Sum([]byte(strings.Join(slices.Sorted(slices.Values(texts)), "")))
	return hex.EncodeToString(sum[:])
}

func isWeChatQuery(text string) bool {
	if !strings.Contains(text, "nonce=") { // a fast path, since the relay asks this of each request
		return false
	}
	_, err := weChatQuery(text)
	return err == nil
}

// weChatQuery returns a query that has each part of the signature once.
func weChatQuery(text string) (url.Values, error) {
	query, _ := url.ParseQuery(text) // it has the parameters that are well formed
	for _, name := range []string{"signature", "timestamp", "nonce"} {
		switch {
		case query.Get(name) == "":
			return nil, errors.New(missingParameter + name)
		case len(query[name]) > 1:
			return nil, fmt.Errorf("it has the parameter %s more than once", name)
		}
	}
	return query, nil
}

func readWeChat(r webhook.Request) (claim, error) {
	query, err := weChatQuery(r.Query())
	return claim{time: query.Get("timestamp")}, err
}

func isWeChatHandshake(r webhook.Request) bool {
	query, _ := url.ParseQuery(r.Query())
	return r.Method == http.MethodGet && query.Has(weChatEcho)
}

// Handshake returns the answer to a request that has passed Check, if that is a handshake that needs no program, or else "".
func (s Sender) Handshake(r webhook.Request) string {
	if s.signQuery == nil || !s.IsChallenge(r) {
		return ""
	}
	return ChallengeValue(r)
}

// encrypted returns the texts of the elements Encrypt. Malformed XML may be genuine, because WeChat does not escape the
// control characters in a user's text. If another parser may find that element in it, it has one without a text.
func encrypted(body []byte) []string {
	var message struct{ Encrypt []string }
	if xml.Unmarshal(body, &message) != nil && bytes.Contains(body, []byte("<Encrypt")) {
		return []string{""}
	}
	return message.Encrypt
}

// safeWeChat returns the sender that refuses the plain mode. A request cannot show which mode its account uses.
func safeWeChat() (Sender, error) {
	s, err := Of("wechat")
	s.Name, s.usualBody = safeWeChatName, "<xml><ToUserName>gh_test</ToUserName><Encrypt>dGVzdA==</Encrypt></xml>"
	return s, err
}

// checkWeChat takes any sign of the safe mode for that mode, so that nobody can leave out the signature of the body. Its
// Proof has the message, which a resend repeats with another nonce.
func checkWeChat(s Sender, a Arrival, secrets []string) (Proof, error) {
	query, err := weChatQuery(a.Request.Query())
	if err != nil {
		return Proof{}, err
	}
	at, nonce := query.Get("timestamp"), query.Get("nonce")
	isSigned := func(name string, texts ...string) bool {
		return slices.ContainsFunc(secrets, func(token string) bool {
			return hmac.Equal([]byte(query.Get(name)), []byte(weChatSum(append(texts, token, at, nonce)...)))
		})
	}
	if !isSigned("signature") {
		return Proof{}, ErrWrong
	}
	message, texts := a.Request.Body, encrypted(a.Request.Body)
	isPlain := len(texts) == 0 && !query.Has("msg_signature") && !slices.Contains(query["encrypt_type"], "aes")
	switch {
	case len(message) == 0:
		message = []byte(at + " " + nonce)
	case isPlain && s.Name != safeWeChatName:
	case !slices.Equal(query["encrypt_type"], []string{"aes"}) || len(texts) != 1:
		return Proof{}, errors.New("it does not have encrypt_type=aes and one element Encrypt, as the safe mode must")
	case !isSigned("msg_signature", texts[0]):
		return Proof{}, errors.New("its msg_signature does not match its body")
	default:
		message = []byte(texts[0])
	}
	return Proof{Signed: [][]byte{message}, Timed: true}, s.checkTime(at, a.Received)
}

// signWeChat keeps the other parameters as they are written.
func signWeChat(r webhook.Request, token string, now time.Time) string {
	query, _ := weChatQuery(r.Query())
	at, nonce := unix(now), query.Get("nonce")
	fresh := map[string]string{"timestamp": at, "signature": weChatSum(token, at, nonce)}
	if query.Has("msg_signature") && len(r.Body) > 0 {
		fresh["msg_signature"] = weChatSum(token, at, nonce, cmp.Or(encrypted(r.Body)...))
	}
	pairs := strings.Split(r.Query(), "&")
	for i, pair := range pairs {
		if name, _, _ := strings.Cut(pair, "="); fresh[name] != "" {
			pairs[i] = name + "=" + fresh[name]
		}
	}
	return strings.Join(pairs, "&")
}

func newWeChat(r *webhook.Request, _ string, keys [][]byte, now time.Time) {
	unsigned := webhook.Request{Body: r.Body, URL: fmt.Sprintf("?signature=none&timestamp=0&nonce=%d", now.Nanosecond())}
	if len(encrypted(r.Body)) > 0 {
		unsigned.URL += "&encrypt_type=aes&msg_signature=none"
	}
	r.URL += "?" + signWeChat(unsigned, string(keys[0]), now)
}
