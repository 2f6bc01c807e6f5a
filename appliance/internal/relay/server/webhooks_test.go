package server

import (
	"bufio"
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
	"github.com/holdmail/holdmail/storage/storagetest"
)

// The queue asks for the same methods that the suites of the engines test.
var (
	_ hookqueue.Store       = storagetest.HookStore(nil)
	_ storagetest.HookStore = hookqueue.Store(nil)
)

// hookID is the id of the one hook that the tests register.
const hookID = "sms-0123456789abcdef"

// hookHash returns the hash of hookID, by which the relay knows the hook.
func hookHash() string { return fmt.Sprintf("%x", sha256.Sum256([]byte(hookID))) }

// webhookRelay is a relay that accepts webhooks, with the key of its home computer.
type webhookRelay struct {
	t      testing.TB
	key    seal.Key
	client *http.Client
	url    string
	stop   func()
}

// startWebhooks starts a relay and registers the hook.
func startWebhooks(t testing.TB, c config.Config, changes ...func(*Appliance)) webhookRelay {
	t.Helper()
	r := webhookRelay{t: t, key: newKey(t), client: http.DefaultClient}.start(c, changes...)
	r.register()
	return r
}

// start starts a relay for the same home computer, and changes it before it serves.
func (r webhookRelay) start(c config.Config, changes ...func(*Appliance)) webhookRelay {
	r.t.Helper()
	setup := r.key.Setup()
	c.Webhook.Setups = []seal.Setup{setup}
	r.url, r.stop = start(r.t, c, changes...)
	return r
}

func newKey(t testing.TB) seal.Key {
	t.Helper()
	key, err := seal.NewKey(false)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// in returns the relay for use in a sub-test.
func (r webhookRelay) in(t testing.TB) webhookRelay {
	r.t = t
	return r
}

// register registers the hook, as the home computer does at each start.
func (r webhookRelay) register() {
	r.t.Helper()
	r.callFromHome("PUT", "/relay/v1/hooks", `{"hooks":["`+hookHash()+`"]}`, http.StatusNoContent, nil)
}

// newRequest returns a request to the relay. Headers are given as name, value, name, value.
func (r webhookRelay) newRequest(method, path, body string, headers ...string) *http.Request {
	r.t.Helper()
	request, err := http.NewRequestWithContext(r.t.Context(), method, r.url+path, strings.NewReader(body))
	if err != nil {
		r.t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	return request
}

func (r webhookRelay) call(method, path, body string, headers ...string) *http.Response {
	r.t.Helper()
	answer, err := r.client.Do(r.newRequest(method, path, body, headers...))
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { answer.Body.Close() })
	return answer
}

// callFromHome makes a call of the home computer, which must get the given status. It decodes the
// answer into answer, unless that is nil.
func (r webhookRelay) callFromHome(method, path, body string, status int, answer any) {
	r.t.Helper()
	got := r.call(method, path, body, "Authorization", "Bearer "+r.key.Token())
	defer got.Body.Close()
	text, err := io.ReadAll(got.Body)
	if err != nil || got.StatusCode != status {
		r.t.Fatalf("%s %s: %s %s, %v; want %d", method, path, got.Status, text, err, status)
	}
	if answer == nil {
		return
	}
	if err := json.Unmarshal(text, answer); err != nil {
		r.t.Fatalf("%s %s: %s: %v", method, path, text, err)
	}
}

// send sends a webhook request.
func (r webhookRelay) send(body string, headers ...string) *http.Response {
	r.t.Helper()
	return r.call("POST", "/hooks/"+hookID, body, headers...)
}

// leased is a delivery as the home computer gets it.
type leased struct {
	ID         string
	Hook       string
	ReceivedAt int64
	Sealed     []byte
	Live       bool
	Attempt    int
}

// lease asks for deliveries, as the home computer does.
func (r webhookRelay) lease(query string) []leased {
	r.t.Helper()
	var answer struct{ Deliveries []leased }
	r.callFromHome("GET", "/relay/v1/next"+query, "", http.StatusOK, &answer)
	return answer.Deliveries
}

// acknowledge acknowledges deliveries, and returns how many of them the relay had.
func (r webhookRelay) acknowledge(deliveries ...leased) int {
	r.t.Helper()
	ids := []string{}
	for _, d := range deliveries {
		ids = append(ids, d.ID)
	}
	var answer struct{ Acked int }
	r.callFromHome("POST", "/relay/v1/ack", marshal(r.t, map[string]any{"ids": ids}), http.StatusOK, &answer)
	return answer.Acked
}

// decrypt returns the webhook request inside a delivery.
func (r webhookRelay) decrypt(d leased) webhook.Request {
	r.t.Helper()
	plaintext, err := r.key.Open(d.ID, time.UnixMilli(d.ReceivedAt), d.Sealed)
	if err != nil {
		r.t.Fatal(err)
	}
	request, err := webhook.Parse(plaintext)
	if err != nil {
		r.t.Fatal(err)
	}
	return request
}

// receive leases, decrypts and acknowledges the only delivery in the queue.
func (r webhookRelay) receive() webhook.Request {
	r.t.Helper()
	batch := r.lease("")
	if len(batch) != 1 {
		r.t.Fatalf("leased %d deliveries, want 1", len(batch))
	}
	request := r.decrypt(batch[0])
	if got := r.acknowledge(batch...); got != 1 {
		r.t.Errorf("%d deliveries acknowledged, want 1", got)
	}
	return request
}

// dial opens a connection to the relay, for requests that package http cannot send.
func (r webhookRelay) dial() (net.Conn, error) {
	conn, err := net.Dial("tcp", strings.TrimPrefix(r.url, "http://"))
	if err != nil {
		return nil, err
	}
	r.t.Cleanup(func() { conn.Close() })
	return conn, conn.SetDeadline(time.Now().Add(patience))
}

// sendRaw sends text as it is on a new connection, and returns the first answer.
func (r webhookRelay) sendRaw(text string) *http.Response {
	r.t.Helper()
	answer, err := http.ReadResponse(r.write(text), nil)
	if err != nil {
		r.t.Fatal(err)
	}
	return answer
}

// write sends text as it is on a new connection, and returns the connection for the answer.
func (r webhookRelay) write(text string) *bufio.Reader {
	r.t.Helper()
	conn, err := r.dial()
	if err != nil {
		r.t.Fatal(err)
	}
	if _, err := io.WriteString(conn, text); err != nil {
		r.t.Fatal(err)
	}
	return bufio.NewReader(conn)
}

func marshal(t testing.TB, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestTheLogNamesTheHomeComputersKeyAndTheHookURL(t *testing.T) {
	for url, want := range map[string]string{
		"":                              `url="as each sender calls it"`,
		"https://relay.example/didcomm": "url=https://relay.example\n",
	} {
		var log bytes.Buffer
		c := memoryConfig(t)
		c.PublicURL = url
		r := startWebhooks(t, c, func(a *Appliance) { a.log = slog.New(slog.NewTextHandler(&log, nil)) })
		r.stop()
		if !strings.Contains(log.String(), want) || !strings.Contains(log.String(), "key="+r.key.Setup().KeyID()) {
			t.Errorf("the log is %s, want %s and the key", &log, want)
		}
	}
}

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

func TestTwilioGetsAnEmptyDocument(t *testing.T) {
	r := startWebhooks(t, memoryConfig(t))
	defer r.stop()
	got := r.send("Body=hi", "X-Twilio-Signature", "x")
	text, err := io.ReadAll(got.Body)
	if err != nil || got.Header.Get("Content-Type") != "text/xml" || !strings.HasSuffix(string(text), "<Response></Response>") {
		t.Errorf("%q %s, %v; want an empty XML document", got.Header.Get("Content-Type"), text, err)
	}
}

func TestTheSenderGetsTheAnswerOfTheHomeComputer(t *testing.T) {
	c := memoryConfig(t)
	c.RateLimit = false
	r := startWebhooks(t, c)
	defer r.stop()
	delivery, sender := r.sendWhilePolling("hello")
	answer := webhook.Response{Status: 418, Headers: [][2]string{{"content-type", "text/x-tea"}, {"Set-Cookie", "a=b"}}, Body: []byte{0, 255}}
	r.callFromHome("POST", "/relay/v1/ack", marshal(t, map[string]any{
		"ids": []string{delivery.ID}, "answers": map[string]any{delivery.ID: answer},
	}), http.StatusOK, nil)
	got := <-sender
	if got.err != nil {
		t.Fatal(got.err)
	}
	defer got.Body.Close()
	text, err := io.ReadAll(got.Body)
	if got.StatusCode != 418 || got.Header.Get("Content-Type") != "text/x-tea" || got.Header.Get("Set-Cookie") != "" || !bytes.Equal(text, answer.Body) {
		t.Errorf("the sender got %s %v %q, %v; want the answer without its cookie", got.Status, got.Header, text, err)
	}
}

// A sender waits for nine seconds, which is longer than a stop may take. So the stop would cut its
// connection if it did not end the wait.
func TestAStopAnswersSendersThatWait(t *testing.T) {
	c := testConfig(t)
	c.RateLimit = false
	r := startWebhooks(t, c)
	_, sender := r.sendWhilePolling("hello")
	r.stop()
	got := <-sender
	if got.err != nil {
		t.Fatal(got.err)
	}
	got.Body.Close()
	if got.StatusCode != http.StatusOK {
		t.Errorf("the sender got %s, want 200", got.Status)
	}
}

// result is what http.Client.Do returned.
type result struct {
	*http.Response
	err error
}

// sendWhilePolling sends a delivery while the home computer polls, so that the sender waits for an
// answer. It returns the delivery on lease, and the answer that the sender will get.
func (r webhookRelay) sendWhilePolling(body string) (leased, <-chan result) {
	r.t.Helper()
	for {
		request := r.newRequest("POST", "/hooks/"+hookID, body)
		sender := make(chan result, 1)
		go func() {
			answer, err := r.client.Do(request)
			sender <- result{answer, err}
		}()
		batch := r.lease("?wait=25")
		if len(batch) != 1 {
			r.t.Fatalf("leased %d deliveries, want 1", len(batch))
		}
		if batch[0].Live {
			return batch[0], sender
		}
		// The delivery arrived before the poll, so its sender does not wait.
		if got := <-sender; got.err == nil {
			got.Body.Close()
		}
	}
}

func TestADeliveryThatDidNotReachTheHomeComputerIsLeasedAgainAtOnce(t *testing.T) {
	r := startWebhooks(t, memoryConfig(t), func(a *Appliance) { a.handler = endWhenAsked(a.handler) })
	defer r.stop()
	r.send("hello")
	answer, err := r.client.Do(r.newRequest("GET", "/relay/v1/next", "", "Authorization", "Bearer "+r.key.Token(), "End-Early", "yes"))
	if err == nil {
		_, err = io.Copy(io.Discard, answer.Body)
		answer.Body.Close()
		if err == nil {
			t.Error("the answer is complete, want that it ends early")
		}
	}
	if batch := r.lease(""); len(batch) != 1 || batch[0].Attempt != 1 {
		t.Errorf("leased %+v, want the delivery, as the first attempt", batch)
	}
}

// endWhenAsked ends the context of requests with the header End-Early at the first byte of their
// answer, as the server does when the client disconnects.
func endWhenAsked(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("End-Early") == "" {
			next.ServeHTTP(w, r)
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		next.ServeHTTP(cancelingWriter{w, cancel}, r.WithContext(ctx))
	})
}

// cancelingWriter cancels a context before each write.
type cancelingWriter struct {
	http.ResponseWriter
	cancel func()
}

func (w cancelingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w cancelingWriter) Write(p []byte) (int, error) {
	w.cancel()
	return w.ResponseWriter.Write(p)
}

// These are parts of a webhook request that must not be in any file.
const (
	secretBody   = "a very private message"
	secretPath   = "walked"
	secretQuery  = "queried"
	secretHeader = "heading"
)

// The test reads the database while the relay runs, which is what a crash would leave behind.
// Acknowledged deliveries leave their bytes in free pages of the file.
func TestNoFileHoldsAWebhookRequestInPlaintext(t *testing.T) {
	c := testConfig(t)
	r := startWebhooks(t, c)
	for _, body := range []string{secretBody, secretBody + strings.Repeat(".", 100_000), strings.Repeat(secretBody, 40_000)} {
		r.wantStatus("a delivery", r.call("POST", "/hooks/"+hookID+"/"+secretPath+"?q="+secretQuery, body, "X-Secret", secretHeader), http.StatusOK)
	}
	r.checkFiles(c, "with stored deliveries")
	r.receiveSecrets(3)
	r.checkFiles(c, "with acknowledged deliveries")
	r.wantStatus("another delivery", r.send("another"), http.StatusOK)
	r.checkFiles(c, "with another delivery")
	r.stop()
	r.checkFiles(c, "after a stop")
}

// receiveSecrets decrypts and acknowledges n deliveries, which must be all.
func (r webhookRelay) receiveSecrets(n int) {
	r.t.Helper()
	for range n {
		batch := r.lease("?max=1")
		if len(batch) != 1 {
			r.t.Fatalf("leased %d deliveries, want 1", len(batch))
		}
		request := r.decrypt(batch[0])
		if !bytes.HasPrefix(request.Body, []byte(secretBody)) || !strings.HasSuffix(request.URL, secretQuery) {
			r.t.Errorf("received %s to %s, want the request that was sent", request, request.URL)
		}
		r.acknowledge(batch...)
	}
	if batch := r.lease(""); len(batch) > 0 {
		r.t.Errorf("%d more deliveries, want 0", len(batch))
	}
}

// checkFiles looks for parts of the webhook requests in all files of the relay.
func (r webhookRelay) checkFiles(c config.Config, when string) {
	r.t.Helper()
	database, err := os.ReadFile(engine.DataFile(c))
	if err != nil {
		r.t.Fatal(err)
	}
	hash := sha256.Sum256([]byte(hookID))
	if !bytes.Contains(database, hash[:]) {
		r.t.Fatalf("%s: the database does not even hold the hash of the hook: the test reads the wrong file", when)
	}
	var files []string
	err = filepath.WalkDir(filepath.Dir(engine.DataFile(c)), func(path string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files = append(files, path)
		}
		return err
	})
	if err != nil {
		r.t.Fatal(err)
	}
	for _, file := range files {
		if file == c.ControlSocket {
			continue // a socket has no content
		}
		content, err := os.ReadFile(file)
		if err != nil {
			r.t.Fatal(err)
		}
		for _, secret := range []string{secretBody, secretPath, secretQuery, secretHeader, "X-Secret", hookID, "/hooks/", r.key.Token(), "POST"} {
			if bytes.Contains(content, []byte(secret)) {
				r.t.Errorf("%s: %s holds %q", when, filepath.Base(file), secret)
			}
		}
	}
}

// Some senders test a URL before they use it, and so do browsers for a page that sends to it.
func TestProbesDeliverNothing(t *testing.T) {
	r := startWebhooks(t, memoryConfig(t))
	defer r.stop()
	preflight := []string{"Origin", "https://page.example", "Access-Control-Request-Method", "PATCH", "Access-Control-Request-Headers", "x-signature"}
	cloudEvents := []string{"Webhook-Request-Origin", "eventgrid.azure.net", "Webhook-Request-Rate", "120"}
	for _, tt := range []struct {
		method, path string
		headers      []string
		status       int
		header, want string // a header of the answer, and its value
	}{
		{"HEAD", "/hooks/" + hookID, nil, 200, "Cache-Control", "no-store"},
		{"HEAD", "/hooks/" + hookID + "/", nil, 200, "Cache-Control", "no-store"},
		{"HEAD", "/hooks/" + hookID + "/a/b?c=d", nil, 200, "Cache-Control", "no-store"},
		{"HEAD", "/hooks/unknown", nil, 404, "Cache-Control", "no-store"},
		{"HEAD", "/hooks/unknown/" + hookID, nil, 404, "Cache-Control", "no-store"},
		{"OPTIONS", "/hooks/" + hookID, nil, 200, "Allow", "GET, POST, PUT, PATCH, DELETE, HEAD, OPTIONS"},
		{"OPTIONS", "/hooks/" + hookID + "/a", cloudEvents, 200, "Webhook-Allowed-Origin", "eventgrid.azure.net"},
		{"OPTIONS", "/hooks/" + hookID, cloudEvents, 200, "Webhook-Allowed-Rate", "*"},
		{"OPTIONS", "/hooks/unknown", cloudEvents, 404, "Webhook-Allowed-Origin", ""},
		{"OPTIONS", "/hooks/" + hookID + "/a", preflight, 204, "Access-Control-Allow-Methods", "PATCH"},
		{"OPTIONS", "/hooks/" + hookID, preflight, 204, "Access-Control-Allow-Origin", "*"},
	} {
		got := r.call(tt.method, tt.path, "", tt.headers...)
		if got.StatusCode != tt.status || got.Header.Get(tt.header) != tt.want {
			t.Errorf("%s %s %q: %s, %s %q; want %d and %q", tt.method, tt.path, tt.headers, got.Status, tt.header, got.Header.Get(tt.header), tt.status, tt.want)
		}
	}
	var status struct{ Depth int }
	if r.callFromHome("GET", "/relay/v1/status", "", http.StatusOK, &status); status.Depth != 0 {
		t.Errorf("%d deliveries, want none", status.Depth)
	}
}
