package hooks

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/webhook"
)

func TestConchHookGetsOnlyWhatTheGatewayAccepts(t *testing.T) {
	id := strings.Repeat("a", 16)
	for _, tt := range []struct {
		method, id, below string
		want              bool
	}{
		{"GET", id, "", true}, {"POST", strings.Repeat("-_", 64), "/", true},
		{"PUT", id, "", false}, {"HEAD", id, "", false}, {"OPTIONS", id, "", false}, {"POST", id, "/below", false},
		{"POST", id[1:], "", false}, {"POST", strings.Repeat("a", 129), "", false}, {"POST", id + ".", "", false},
	} {
		if _, got := (conchFormat{}).hook(tt.method, tt.id, tt.below); got != tt.want {
			t.Errorf("%s %s%s is accepted: %v, want %v", tt.method, tt.id, tt.below, got, tt.want)
		}
	}
}

// The settings are checked against memory and PlaintextFor, whatever the format.
func TestConchDeliveryFitsTheMemoryThatIsReserved(t *testing.T) {
	for _, maxBody := range []int64{1 << 10, 200 << 10, 1 << 20, 25 << 20} {
		f := conchFormat{New(Options{MaxBody: maxBody})}
		if got, limit := f.memory(f.maxBody(), footprint.DeliveryHeaders), memory(maxBody, footprint.DeliveryHeaders); got > limit {
			t.Errorf("%d bytes of memory for a body of %d, want at most %d", got, maxBody, limit)
		}
		for _, character := range []string{"a", "\x01", "\xff"} {
			for _, size := range []int64{0, f.maxBody() / 8, f.maxBody()} {
				r := httptest.NewRequest(http.MethodPost, "/hooks/a", nil)
				r.RequestURI += "?a=" + strings.Repeat("\xff", 4000)
				plaintext, _ := f.plaintext(r, []byte(strings.Repeat(character, int(size)))) // empty if it is refused
				got, reserved := int64(len(plaintext)), f.memory(size, headerSize(r))
				if got > PlaintextFor(maxBody) || got+max(got, size) > reserved || size == 0 && got == 0 {
					t.Errorf("%d times %q have a plaintext of %d bytes, and %d are reserved", size, character, got, reserved)
				}
			}
		}
	}
}

func TestConchWaitIsBounded(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"": 0, "soon": 0, "NaN": 0, "-1": 0, "0.5": time.Second / 2, "25": maxConchWait, "600": maxConchWait, "1e999": maxConchWait,
	} {
		if got := conchWait(text); got != want {
			t.Errorf("wait=%s is %v, want %v", text, got, want)
		}
	}
}

// listOf returns an object whose only member is a list of n equal items.
func listOf(name, item string, n int) []byte {
	return fmt.Appendf(nil, `{%q:[%s]}`, name, strings.TrimSuffix(strings.Repeat(item+",", n), ","))
}

func TestConchTags(t *testing.T) {
	tag := `"` + base64.RawURLEncoding.EncodeToString(make([]byte, 32)) + `"`
	for n, want := range map[int]int{0: 0, 1: 1, maxTags: 1} {
		if got, err := parseTags(listOf("tags", tag, n)); err != nil || len(got) != want {
			t.Errorf("%d equal tags are %d hooks, %v; want %d", n, len(got), err, want)
		}
	}
	for _, body := range [][]byte{
		listOf("tags", tag, maxTags+1), listOf("hooks", tag, 1), listOf("tags", "1", 1), listOf("tags", `"AAAA"`, 1),
		listOf("tags", strings.Replace(tag, "A", "+", 1), 1), listOf("tags", strings.Replace(tag, "A", `\n`, 1), 1), []byte(`{"tags":null}`),
	} {
		if _, err := parseTags(body); err == nil {
			t.Errorf("%.80s is accepted", body)
		}
	}
}

func TestConchDeliveryIsAcknowledgedWhateverItsReply(t *testing.T) {
	answer := func(status int, kind, body string) map[string]webhook.Response {
		r := webhook.Response{Status: status, Headers: [][2]string{{"Content-Type", kind}}}
		if body != "" {
			r.Body = []byte(body)
		}
		return map[string]webhook.Response{"a": r}
	}
	longest, none := strings.Repeat("é", maxReplyBody), map[string]webhook.Response{}
	for reply, want := range map[string]map[string]webhook.Response{
		`{"status":202,"body":"<a/>","type":"text/xml; charset=utf-8"}`: answer(202, "text/xml; charset=utf-8", "<a/>"),
		`{"status":599,"body":"\ud800"}`:                                answer(599, defaultReplyType, "\ufffd"),
		`{"status":200,"type":"text/plain;\r\nSet-Cookie: a=b"}`:        answer(200, defaultReplyType, ""),
		`{"status":200,"body":"` + longest + `"}`:                       answer(200, defaultReplyType, longest),
		`{"status":200,"body":"` + longest + `a"}`:                      answer(200, defaultReplyType, ""),
		`{"status":199}`: none, `{"status":600}`: none, `{"body":"a"}`: none, `null`: none,
	} {
		ids, got, err := parseAcks([]byte(`{"acks":[{"id":"a","reply":` + reply + `}]}`))
		if err != nil || len(ids) != 1 || !reflect.DeepEqual(got, want) {
			t.Errorf("%.70s: %q, %.70v, %v; want %.70v", reply, ids, fmt.Sprint(got), err, fmt.Sprint(want))
		}
	}
}

func TestMalformedConchAcksAreRefused(t *testing.T) {
	if ids, _, err := parseAcks(listOf("acks", `{"id":"a"}`, maxAcks)); err != nil || len(ids) != maxAcks {
		t.Errorf("%d ids, %v; want %d", len(ids), err, maxAcks)
	}
	for _, body := range [][]byte{
		listOf("acks", `{"id":"a"}`, maxAcks+1), listOf("ids", `"a"`, 1), listOf("acks", `"a"`, 1), listOf("acks", `{}`, 1),
		listOf("acks", `{"id":1}`, 1), listOf("acks", `{"id":"`+strings.Repeat("a", maxID+1)+`"}`, 1),
	} {
		if _, _, err := parseAcks(body); err == nil {
			t.Errorf("%.80s is accepted", body)
		}
	}
}

func TestTheAnswersOfOneCallAreBounded(t *testing.T) {
	answers := func(count int, id string) []byte {
		members := make([]string, count)
		for i := range members {
			members[i] = fmt.Sprintf(`"%s%d":{"status":200}`, id, i)
		}
		return []byte("{" + strings.Join(members, ",") + "}")
	}
	if got, err := parseAnswers(answers(maxAcknowledged, "d")); err != nil || len(got) != maxAcknowledged {
		t.Errorf("%d answers, %v; want %d", len(got), err, maxAcknowledged)
	}
	for _, value := range [][]byte{answers(maxAcknowledged+1, "d"), answers(1, strings.Repeat("d", maxID))} {
		if _, err := parseAnswers(value); err == nil {
			t.Errorf("%.80s is accepted", value)
		}
	}
}
