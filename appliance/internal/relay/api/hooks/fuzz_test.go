package hooks

import (
	"net/http"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookheader"
)

func FuzzAcknowledgement(f *testing.F) {
	f.Add([]byte(`{"ids":["a"],"answers":{"a":{"status":200,"headers":[["A","b"]],"body":{"text":"x"}}}}`))
	f.Add([]byte(`{"ids":[1],"answers":[]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		ids, answers, err := parseAcknowledgement(body)
		if err != nil && (ids != nil && answers != nil) {
			t.Errorf("refused (%v), but returned %q, %v", err, ids, answers)
		}
		if len(ids) > maxAcknowledged || len(answers) > maxAcknowledged {
			t.Errorf("%d ids, %d answers", len(ids), len(answers))
		}
		for id, a := range answers {
			if err == nil && (len(id) > maxID || a.Status < 200 || a.Status > 599 || len(a.Body) > maxAnswerBody) {
				t.Errorf("%q: %+v was accepted", id, a)
			}
		}
	})
}

func FuzzForwardedHeaders(f *testing.F) {
	f.Add("X-A", "1", "x-a, TE")
	f.Add("Cookie", "a=b", "")
	f.Fuzz(func(t *testing.T, name, value, connection string) {
		h := http.Header{"X-Kept": {"2", "1"}}
		h.Add(name, value)
		if connection != "" {
			h.Set("Connection", connection)
		}
		for _, header := range forwardedHeaders(h) {
			if hookheader.IsForRelay(header[0]) {
				t.Errorf("%q is forwarded", header)
			}
			if len(h[header[0]]) == 0 {
				t.Errorf("%q was never sent", header)
			}
		}
	})
}

func FuzzConchCalls(f *testing.F) {
	f.Add([]byte(`{"acks":[{"id":"a","reply":{"status":200,"body":"x","type":"text/plain; a=b"}},{"id":"b"}]}`))
	f.Add([]byte(`{"tags":["AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		if hooks, err := parseTags(body); len(hooks) > maxTags || err != nil && hooks != nil {
			t.Errorf("%d hooks, %v", len(hooks), err)
		}
		ids, answers, err := parseAcks(body)
		if len(ids) > maxAcks || len(answers) > len(ids) || err != nil && ids != nil {
			t.Errorf("%d ids, %d answers, %v", len(ids), len(answers), err)
		}
		for id, a := range answers { // another relay must be able to read them
			text, _ := a.MarshalJSON()
			if _, err := parseAnswer(text); err != nil {
				t.Errorf("%q: %+v was accepted: %v", id, a, err)
			}
		}
	})
}
