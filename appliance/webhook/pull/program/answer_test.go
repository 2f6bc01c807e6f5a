package program_test

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

func compressed[W io.WriteCloser](newWriter func(io.Writer) W, text string) string {
	var b bytes.Buffer
	w := newWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

func TestCompressedAnswerCanBeRead(t *testing.T) {
	bomb := compressed(gzip.NewWriter, strings.Repeat("x", 1<<20+1))
	for _, tt := range []struct{ name, encoding, body, wantEncoding, want string }{
		{"gzip", "gzip", compressed(gzip.NewWriter, "hello"), "", "hello"},
		{"deflate", "deflate", compressed(zlib.NewWriter, "hello"), "", "hello"},
		{"another encoding", "br", "\x0b\x02", "br", "\x0b\x02"},
		{"too large without its encoding", "gzip", bomb, "gzip", bomb},
		{"too large with it", "br", strings.Repeat("x", 1<<20+1), "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			url, _ := startProgram(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Encoding", tt.encoding)
				io.WriteString(w, tt.body)
			})
			got, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(func(*pull.Delivery) {}))
			encoding := strings.Join(webhook.Request{Headers: got.Headers}.Values("Content-Encoding"), "")
			if err != nil || encoding != tt.wantEncoding || string(got.Body) != tt.want {
				t.Errorf("answered %.20q as %q, %v; want %.20q as %q", got.Body, encoding, err, tt.want, tt.wantEncoding)
			}
		})
	}
}

func TestHeadersWithUnderscoresArrive(t *testing.T) {
	url, got := startProgram(t, nil)
	_, err := newHTTP(t, url).Deliver(t.Context(), newDelivery(func(d *pull.Delivery) {
		d.Verified, d.Hook.Verify, d.Hook.Secrets = true, "stripe", []string{"s"}
		d.Request.Headers = [][2]string{{"Api_key", "k"}, {"Stripe-Signature", "old"}, {"Stripe_signature", "old"}, {"Content_type", "text/x"}}
	}))
	if err != nil {
		t.Fatal(err)
	}
	h := (<-got).Header
	if h.Get("api_key") != "k" || h.Get("stripe_signature")+h.Get("content_type") != "" || len(h["Stripe-Signature"]) != 1 || h.Get("Stripe-Signature") == "old" {
		t.Errorf("the program got %v, want api_key, and only the new signature", h)
	}
}

func TestCredentialsOfTheOwnerWin(t *testing.T) {
	url, got := startProgram(t, nil)
	d := newDelivery(func(d *pull.Delivery) { d.Request.Headers = [][2]string{{"Authorization", "Bearer sender"}} })
	for target, want := range map[string]string{url: "Bearer sender", strings.Replace(url, "//", "//a:b@", 1): "Basic YTpi"} {
		if _, err := newHTTP(t, target).Deliver(t.Context(), d); err != nil {
			t.Fatal(err)
		}
		if got := (<-got).Header["Authorization"]; !slices.Equal(got, []string{want}) {
			t.Errorf("%s got %q, want %q", target, got, want)
		}
	}
}
