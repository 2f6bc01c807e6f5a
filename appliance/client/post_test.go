package client_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
)

func TestAWebPageConfirmsNoPost(t *testing.T) {
	for _, tt := range []struct {
		mediaType []string
		body      string
		confirms  bool
	}{
		{[]string{"Text/HTML"}, "<html>", false},
		{[]string{"application/xhtml+xml"}, "<html>", false},
		{nil, "\n<!DOCTYPE html><html>", false},
		{nil, "OK", true},
		{nil, "", true},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header()["Content-Type"] = tt.mediaType
			io.WriteString(w, tt.body)
		}))
		defer server.Close()
		relay, err := client.New(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		if err := relay.Post(t.Context(), []byte("{}")); (err == nil) != tt.confirms {
			t.Errorf("Post = %v after the answer %q of the type %q", err, tt.body, tt.mediaType)
		}
	}
}
