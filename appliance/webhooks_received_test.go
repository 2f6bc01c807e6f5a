package appliance

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/ingress/source"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// The home computer must get exactly what the sender sent, less the headers that concern only the
// connection.
func TestTheHomeComputerReceivesTheRequestUnchanged(t *testing.T) {
	c := memoryConfig(t)
	c.PublicURL = "https://relay.example/didcomm"
	r := startWebhooks(t, c)
	defer r.stop()
	const path = "/hooks/" + hookID
	public := "https://relay.example" + path
	for _, tt := range []struct {
		name, request string
		want          webhook.Request
	}{
		{"HTTP/1.0", "POST " + path + " HTTP/1.0\r\nContent-Length: 2\r\n\r\nhi",
			webhook.Request{Method: "POST", URL: public, Headers: [][2]string{{"Content-Length", "2"}}, Body: []byte("hi")}},
		{"chunked", "POST " + path + " HTTP/1.1\r\nHost: other.example\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nh\r\n1\r\ni\r\n0\r\n\r\n",
			webhook.Request{Method: "POST", URL: public, Body: []byte("hi")}},
		{"bytes that are not the gzip that the header promises", "POST " + path + " HTTP/1.1\r\nHost: x\r\nContent-Encoding: gzip\r\nContent-Length: 3\r\n\r\n\x00\xff\x01",
			webhook.Request{Method: "POST", URL: public, Headers: [][2]string{{"Content-Encoding", "gzip"}, {"Content-Length", "3"}}, Body: []byte{0, 255, 1}}},
		{"an unusual query", "GET " + path + "?echo=%7e+a&b&&=%zz HTTP/1.1\r\nHost: x\r\n\r\n",
			webhook.Request{Method: "GET", URL: public + "?echo=%7e+a&b&&=%zz"}},
		{"a slash at the end", "GET " + path + "/ HTTP/1.1\r\nHost: x\r\n\r\n",
			webhook.Request{Method: "GET", URL: public + "/"}},
		{"an absolute URL, under the base path", "GET http://x.example/didcomm" + path + "?a HTTP/1.1\r\nHost: x\r\n\r\n",
			webhook.Request{Method: "GET", URL: "https://relay.example/didcomm" + path + "?a"}},
		{"headers", "GET " + path + " HTTP/1.1\r\nhost: x\r\nx-b: 2\r\nX-B: 1\r\nX-A: \xe9\r\nx-b: 2\r\nCookie: a=b\r\nX-Forwarded-For: 192.0.2.1\r\nForwarded: for=192.0.2.1\r\nTE: trailers\r\nConnection: keep-alive, x-hop\r\nX-Hop: 1\r\n\r\n",
			webhook.Request{Method: "GET", URL: public, Headers: [][2]string{{"X-A", "\xe9"}, {"X-B", "2"}, {"X-B", "1"}, {"X-B", "2"}}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := r.in(t)
			answer := r.sendRaw(tt.request)
			if answer.StatusCode != http.StatusOK || answer.ContentLength > 0 {
				t.Errorf("%s with %d bytes, want 200 without a body", answer.Status, answer.ContentLength)
			}
			if got := r.receive(); !got.Equal(tt.want) {
				t.Errorf("received %q\nwant     %q", got.AppendJSON(nil), tt.want.AppendJSON(nil))
			}
		})
	}
}

// HTTP/2 has header names in lower case, and needs no length for a body.
func TestARequestByHTTP2IsReceivedLikeAnyOther(t *testing.T) {
	c := memoryConfig(t)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: addCertificate(t, &c)}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	r := webhookRelay{t: t, key: newKey(t), client: &http.Client{Transport: transport}}.start(c)
	defer r.stop()
	r.url = strings.Replace(r.url, "http:", "https:", 1)
	r.register()
	request := r.newRequest("POST", "/hooks/"+hookID+"?a=%20", "hi")
	request.ContentLength = -1 // unknown
	request.Header = http.Header{"X-B": {"2", "1"}, "X-A": {"1"}, "Cookie": {"a=b"}, "Te": {"trailers"}, "User-Agent": {"x"}, "Accept-Encoding": {"gzip"}}
	answer, err := r.client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	if answer.ProtoMajor != 2 || answer.StatusCode != http.StatusOK {
		t.Fatalf("%s %s, want 200 over HTTP/2", answer.Proto, answer.Status)
	}
	want := webhook.Request{
		Method: "POST", URL: r.url + "/hooks/" + hookID + "?a=%20", Body: []byte("hi"),
		Headers: [][2]string{{"Accept-Encoding", "gzip"}, {"User-Agent", "x"}, {"X-A", "1"}, {"X-B", "2"}, {"X-B", "1"}},
	}
	if got := r.receive(); !got.Equal(want) {
		t.Errorf("received %q\nwant     %q", got.AppendJSON(nil), want.AppendJSON(nil))
	}
	if got := r.call("POST", "/hooks/unknown", "x"); got.StatusCode != http.StatusNotFound {
		t.Errorf("an unknown hook: %s, want 404", got.Status)
	}
}

// Some senders sign the URL that they call. If the settings have no public URL, it is put together
// from the request and the headers of a trusted proxy.
func TestTheHomeComputerReceivesTheURLThatTheSenderCalled(t *testing.T) {
	loopback := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	forwarded := []string{"X-Forwarded-Proto", "https", "X-Forwarded-For", "192.0.2.1"}
	for _, tt := range []struct {
		name, public string
		proxies      []netip.Prefix
		header       source.Header
		headers      []string
		want         string
	}{
		{"no proxy", "", nil, source.ForwardedFor, nil, "http://relay.example:8080"},
		{"a trusted proxy", "", loopback, source.ForwardedFor, forwarded, "https://relay.example:8080"},
		{"an untrusted proxy", "", nil, source.ForwardedFor, forwarded, "http://relay.example:8080"},
		{"a trusted proxy that sends Forwarded", "", loopback, source.Forwarded, []string{"Forwarded", "for=192.0.2.1;proto=https"}, "https://relay.example:8080"},
		{"a public URL in the settings", "https://public.example", loopback, source.ForwardedFor, nil, "https://public.example"},
		{"a public URL with the base path", "https://public.example/didcomm", nil, source.ForwardedFor, forwarded, "https://public.example"},
		{"a public URL with another path", "https://public.example/mail", nil, source.ForwardedFor, nil, "https://public.example/mail"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := memoryConfig(t)
			c.PublicURL, c.TrustedProxies, c.ForwardingHeader = tt.public, tt.proxies, string(tt.header)
			r := startWebhooks(t, c)
			defer r.stop()
			head := "GET /hooks/" + hookID + "?a=b HTTP/1.1\r\nHost: relay.example:8080\r\n"
			for pair := range slices.Chunk(tt.headers, 2) {
				head += pair[0] + ": " + pair[1] + "\r\n"
			}
			if got := r.sendRaw(head + "\r\n"); got.StatusCode != http.StatusOK {
				t.Fatalf("%s, want 200", got.Status)
			}
			got := r.receive()
			if want := tt.want + "/hooks/" + hookID + "?a=b"; got.URL != want {
				t.Errorf("URL %s, want %s", got.URL, want)
			}
			if addresses := slices.Concat(got.Values("X-Forwarded-For"), got.Values("Forwarded")); addresses != nil {
				t.Errorf("the delivery has the sender's addresses %q, want that they are removed", addresses)
			}
		})
	}
}

func TestTwiliosSignatureIsValidForTheReceivedRequest(t *testing.T) {
	c := memoryConfig(t)
	c.PublicURL = "https://relay.example"
	r := startWebhooks(t, c)
	defer r.stop()
	const query = "?bodySHA256=a%2fb&x"
	signature := twilioSignature("https://relay.example/hooks/"+hookID+query, "Body", "hi there", "From", "+1555")
	got := r.call("POST", "/hooks/"+hookID+query, "From=%2B1555&Body=hi+there",
		"X-Twilio-Signature", signature, "Content-Type", "application/x-www-form-urlencoded")
	if text, err := io.ReadAll(got.Body); err != nil || string(text) != `<?xml version="1.0" encoding="UTF-8"?><Response></Response>` {
		t.Errorf("the answer is %s, %v; want an empty document", text, err)
	}
	received := r.receive()
	if string(received.Body) != "From=%2B1555&Body=hi+there" || !slices.Equal(received.Values("X-Twilio-Signature"), []string{
		twilioSignature(received.URL, "Body", "hi there", "From", "+1555"),
	}) {
		t.Errorf("received %q, whose signature is not valid", received.AppendJSON(nil))
	}
}

// twilioSignature returns Twilio's signature of a form: a MAC of the URL, followed by each name and its
// value, in the order of the names.
func twilioSignature(url string, form ...string) string {
	mac := hmac.New(sha1.New, []byte("auth token"))
	_, _ = io.WriteString(mac, url+strings.Join(form, "")) // never fails
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
