package notify

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
)

func TestAlertsHaveATitleAndAPriorityInTheFormOfTheirService(t *testing.T) {
	for _, tt := range []struct {
		path   string
		urgent bool
		want   string // the title, the priority and the body
	}{
		{"/topic", false, "lost||text"},
		{"/topic", true, "lost|4|text"},
		{"/topic?title=mine&prio=min", true, "||text"},
		{"/message?token=a", false, `||{"message":"text","title":"lost","priority":5}`},
		{"/message?token=a&priority=0", true, `||{"message":"text","title":"lost","priority":0}`},
		{"/message?token=a&priority=high", false, `||{"message":"text","title":"lost","priority":5}`},
		{"/message?token=a", true, `||{"message":"text","title":"lost","priority":8}`},
	} {
		r, err := newRequest(t.Context(), "https://push.invalid"+tt.path, message{text: "text", title: "lost", urgent: tt.urgent})
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(r.Body)
		if got := r.Header.Get("X-Title") + "|" + r.Header.Get("X-Priority") + "|" + string(body); got != tt.want {
			t.Errorf("%s, urgent %t: got %s, want %s", tt.path, tt.urgent, got, tt.want)
		}
	}
}

func TestA200ThatDeniesTheCallIsAFailure(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.URL.Query().Get("say")) }))
	defer server.Close()
	n := New(Options{Client: server.Client()})
	for answer, want := range map[string]error{"OK": nil, `{"ok":true}`: nil, "OK (not found)\n": errUnknownCheck, "OK (rate limited)": errIgnored} {
		if got := n.Ping(t.Context(), server.URL+"?say="+url.QueryEscape(answer)); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("after %q: Ping = %v, want %v", answer, got, want)
		}
	}
}
