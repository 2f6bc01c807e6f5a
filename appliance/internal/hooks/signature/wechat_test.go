package signature

import (
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
)

// wantVerdict checks the error of Check. "" means that the request passes.
func wantVerdict(t *testing.T, name string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%s: Check = %v, want %q", name, err, want)
	}
}

const (
	weChatSafeBody = "<xml><ToUserName><![CDATA[gh]]></ToUserName><Encrypt><![CDATA[Zm9v+/==]]></Encrypt></xml>"
	weChatTime     = 1760000000
)

// weChatQueries returns the queries of both modes for the Token "token". The texts are sorted by hand.
func weChatQueries(at int) (plain, safe string) {
	plain = fmt.Sprintf("signature=%x&timestamp=%d&nonce=77&openid=a%%20b", sha1.Sum(fmt.Appendf(nil, "%d77token", at)), at)
	return plain, plain + fmt.Sprintf("&encrypt_type=aes&msg_signature=%x", sha1.Sum(fmt.Appendf(nil, "%d77Zm9v+/==token", at)))
}

func TestWeChatIsChecked(t *testing.T) {
	s, _ := Of("wechat")
	plain, safe := weChatQueries(weChatTime)
	for _, tt := range []struct {
		name, query, body string
		late              time.Duration
		want              string
	}{
		{"plain", plain, "<xml><Content><![CDATA[<Encrypt>]]></Content></xml>", 0, ""},
		{"plain, and malformed", plain, "<xml><Content>\x01</Content></xml>", 0, ""},
		{"a hidden text", plain, "<xml><Content>\x01</Content><Encrypt>x</Encrypt></xml>", 0, "safe mode"},
		{"plain, and says so", plain + "&encrypt_type=raw", "<xml/>", 9 * time.Minute, ""},
		{"handshake", plain + "&echostr=1", "", -9 * time.Minute, ""},
		{"safe", safe, weChatSafeBody, 0, ""},
		{"replayed", plain, "<xml/>", 11 * time.Minute, "it is a replay"},
		{"another nonce", strings.Replace(plain, "=77", "=78", 1), "<xml/>", 0, "does not match the secret"},
		{"two times", plain + "&timestamp=1", "<xml/>", 0, "more than once"},
		{"unsigned", "", "<xml/>", 0, missingParameter},
		{"another text", safe, strings.Replace(weChatSafeBody, "Zm9v", "YmFy", 1), 0, "msg_signature does not match"},
		{"a second text", safe, strings.Replace(weChatSafeBody, "</xml>", "<Encrypt>YmFy</Encrypt></xml>", 1), 0, "safe mode"},
		{"without encrypt_type", strings.Replace(safe, "&encrypt_type=aes", "", 1), weChatSafeBody, 0, "safe mode"},
		{"without both", plain, weChatSafeBody, 0, "safe mode"},
		{"without msg_signature", plain + "&encrypt_type=aes", weChatSafeBody, 0, "msg_signature does not match"},
		{"without Encrypt", safe, "<xml><Content>hi</Content></xml>", 0, "safe mode"},
	} {
		r := webhook.Request{URL: "/hooks/a?" + tt.query, Body: []byte(tt.body)}
		_, err := s.Check(Arrival{Request: r, Received: time.Unix(weChatTime, 0).Add(tt.late)}, []string{"newer", "token"})
		wantVerdict(t, tt.name, err, tt.want)
	}
}

func TestSafeWeChatRefusesOnlyPlainMessages(t *testing.T) {
	s, _ := Of("WeChat:safe")
	plain, safe := weChatQueries(weChatTime)
	for request, want := range map[[2]string]string{{safe, weChatSafeBody}: "", {plain + "&echostr=1", ""}: "", {plain, weChatMessage}: "safe mode"} {
		r := webhook.Request{URL: "/hooks/a?" + request[0], Body: []byte(request[1])}
		_, err := s.Check(Arrival{Request: r, Received: time.Unix(weChatTime, 0)}, []string{"token"})
		wantVerdict(t, request[1], err, want)
	}
	now := time.Now()
	r, _ := s.Imitate(Event{}, "token", now)
	_, err := s.Check(Arrival{Request: r, Received: now}, []string{"token"})
	wantVerdict(t, "the imitation", err, "")
}

func TestWeChatIsSignedAgainAndKnownByItsQuery(t *testing.T) {
	s, _ := Of("wechat")
	plain, safe := weChatQueries(weChatTime)
	plainNow, safeNow := weChatQueries(weChatTime + 30000)
	for old, want := range map[string]string{plain: plainNow, safe: safeNow} {
		r := webhook.Request{URL: "/hooks/a?" + old, Body: []byte(weChatSafeBody)}
		if got := s.SignQuery(r, []string{"token", "older"}, time.Unix(weChatTime+30000, 0)); got != want || Renewable(r) != "wechat" {
			t.Errorf("signed again as %s for %q, want %s", got, Renewable(r), want)
		}
	}
	if known, other := DeadlineOf(http.Header{}, plain), DeadlineOf(http.Header{}, "nonce=1&signature=2"); known != 4*time.Second || other != 0 {
		t.Errorf("the deadlines are %v and %v, want 4s and none", known, other)
	}
}

func TestTheNewestEventOfLINEMayBeAnHourOld(t *testing.T) {
	s, _ := Of("line")
	now := time.Unix(1760000000, 0)
	events := func(ages ...time.Duration) string {
		var all []string
		for _, age := range ages {
			all = append(all, fmt.Sprintf(`{"type":"message","timestamp":%d}`, now.Add(-age).UnixMilli()))
		}
		return `{"destination":"U1","events":[` + strings.Join(all, ",") + "]}"
	}
	for body, want := range map[string]string{
		events(): "", events(59 * time.Minute): "", events(3*time.Hour, 0, 2*time.Hour): "",
		events(61 * time.Minute): "it is a replay", events(-6 * time.Minute): "a clock was wrong",
	} {
		sum := base64.StdEncoding.EncodeToString(mac(sha256.New, []byte("secret"), [][]byte{[]byte(body)}))
		a := Arrival{Request: webhook.Request{Headers: [][2]string{{lineHeader, sum}}, Body: []byte(body)}, Received: now}
		_, err := s.Check(a, []string{"secret"})
		wantVerdict(t, body, err, want)
		_, err = s.Check(a, []string{"other"})
		wantVerdict(t, body, err, "does not match the secret")
	}
}
