package server

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// The relay gives the answers in the manual to the requests there.
func TestTheRelayAnswersAsTheWebhookManualSays(t *testing.T) {
	m := readManual(t)
	c := memoryConfig(t)
	c.PublicURL = "https://relay.example"
	r := webhookRelay{t: t, key: m.key, client: http.DefaultClient}.start(c)
	defer r.stop()
	m.compare(t, "PUT /relay/v1/hooks", readAnswer(t, r.write(m.request("PUT /relay/v1/hooks"))))
	sender := m.deliverWhilePolling(r)
	for _, call := range []string{"GET /relay/v1/status", "POST /relay/v1/ack"} {
		m.compare(t, call, readAnswer(t, r.write(m.request(call))))
	}
	m.compare(t, "POST /hooks/", readAnswer(t, sender))
	if len(m.exchanges) != 5 {
		t.Errorf("the manual has %d exchanges, want the 5 that this test repeats", len(m.exchanges))
	}
}

// The key, the nonce and the decrypted request in the manual belong to the delivery there.
func TestTheDeliveryInTheWebhookManualCanBeDecrypted(t *testing.T) {
	m := readManual(t)
	d := delivery(t, m.answer(t, "GET /relay/v1/next"))
	if got := string(webhookRelay{t: t, key: m.key}.decrypt(d).AppendJSON(nil)); got != m.plaintext {
		t.Errorf("the delivery is\n%s\nwant\n%s", got, m.plaintext)
	}
	block, err := aes.NewCipher(m.hex(t, "key"))
	if err != nil {
		t.Fatal(err)
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		t.Fatal(err)
	}
	got, err := gcm.Open(nil, m.hex(t, "nonce"), d.Sealed[32:], fmt.Appendf(nil, "%s.%d", d.ID, d.ReceivedAt))
	if err != nil || string(got) != m.plaintext {
		t.Errorf("key and nonce decrypt %q, %v", got, err)
	}
}

// manual is docs/clients/webhooks-protocol.md.
type manual struct {
	text      string
	key       seal.Key             // the key in the manual's key file
	plaintext string               // the content of the manual's delivery
	exchanges map[string][2]string // request and answer, by the beginning of the request
}

var (
	manualExample = regexp.MustCompile("(?s)```(json|http)\n(.*?)\n```")
	manualWait    = regexp.MustCompile(`"waitedMs":\d+,"restarted":(true|false)`)
	manualCall    = regexp.MustCompile(`^[A-Z]+ (/hooks/|[^ ?]+)`)
)

func readManual(t testing.TB) manual {
	t.Helper()
	m := manual{text: read(t, "docs/clients/webhooks-protocol.md"), exchanges: map[string][2]string{}}
	examples := map[string][]string{}
	for _, found := range manualExample.FindAllStringSubmatch(m.text, -1) {
		examples[found[1]] = append(examples[found[1]], found[2])
	}
	if len(examples["json"]) != 2 || len(examples["http"])%2 != 0 {
		t.Fatalf("%d examples in JSON, %d in HTTP; want the key file, a request, and pairs", len(examples["json"]), len(examples["http"]))
	}
	if err := json.Unmarshal([]byte(examples["json"][0]), &m.key); err != nil {
		t.Fatalf("the key file: %v", err)
	}
	m.plaintext = examples["json"][1]
	for i := 0; i < len(examples["http"]); i += 2 {
		request, answer := examples["http"][i], examples["http"][i+1]
		m.exchanges[manualCall.FindString(request)] = [2]string{onTheWire(request), onTheWire(answer)}
	}
	return m
}

// onTheWire returns an example as HTTP/1.1 sends it.
func onTheWire(message string) string {
	head, body, _ := strings.Cut(message, "\n\n")
	return strings.ReplaceAll(head+"\n\n"+body, "\n", "\r\n")
}

func (m manual) request(call string) string { return m.exchanges[call][0] }

func (m manual) answer(t testing.TB, call string) rawAnswer {
	t.Helper()
	return readAnswer(t, bufio.NewReader(strings.NewReader(m.exchanges[call][1]+"\r\n\r\n")))
}

func (m manual) compare(t testing.TB, call string, got rawAnswer) {
	t.Helper()
	want := m.answer(t, call)
	want.Header.Set("Cache-Control", "no-store") // the manual says so once
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s is answered\n%+v\nwant\n%+v", call, got, want)
	}
}

// hex returns the bytes that the manual has for a name, in hex.
func (m manual) hex(t testing.TB, name string) []byte {
	t.Helper()
	found := regexp.MustCompile(`(?m)^ +` + name + ` +([0-9a-f]+)$`).FindStringSubmatch(m.text)
	if found == nil {
		t.Fatalf("the manual has no %s", name)
	}
	b, err := hex.DecodeString(found[1])
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// deliverWhilePolling sends the delivery in the manual during a poll, and compares the answer to that.
// From then on, the manual has the id of the new delivery. The sender waits on its connection.
func (m manual) deliverWhilePolling(r webhookRelay) (sender *bufio.Reader) {
	r.t.Helper()
	const next = "GET /relay/v1/next"
	for {
		poll := r.write(m.request(next))
		sender = r.write(m.request("POST /hooks/"))
		got := readAnswer(r.t, poll)
		d := delivery(r.t, got)
		if d.Live {
			m.replace(delivery(r.t, m.answer(r.t, next)), d)
			got.Body = manualWait.ReplaceAllString(got.Body, manualWait.FindString(m.text))
			m.compare(r.t, next, got)
			if plaintext := string(r.decrypt(d).AppendJSON(nil)); plaintext != m.plaintext {
				r.t.Errorf("the delivery is\n%s\nwant\n%s", plaintext, m.plaintext)
			}
			return sender
		}
		r.acknowledge(d) // it arrived before the poll
	}
}

// replace replaces what is new in each delivery.
func (m manual) replace(old, new leased) {
	values := func(d leased) [3]string {
		return [3]string{d.ID, fmt.Sprint(d.ReceivedAt), base64.StdEncoding.EncodeToString(d.Sealed)}
	}
	from, to := values(old), values(new)
	replacer := strings.NewReplacer(from[0], to[0], from[1], to[1], from[2], to[2])
	for call, exchange := range m.exchanges {
		m.exchanges[call] = [2]string{replacer.Replace(exchange[0]), replacer.Replace(exchange[1])}
	}
}

// delivery returns the only delivery in the answer to a poll.
func delivery(t testing.TB, answer rawAnswer) leased {
	t.Helper()
	var body struct{ Deliveries []leased }
	if err := json.Unmarshal([]byte(answer.Body), &body); err != nil || len(body.Deliveries) != 1 {
		t.Fatalf("%+v, %v; want one delivery", answer, err)
	}
	return body.Deliveries[0]
}

// rawAnswer is an answer without its date and the CORS headers.
type rawAnswer struct {
	Status string
	Header http.Header
	Body   string
}

func readAnswer(t testing.TB, in *bufio.Reader) rawAnswer {
	t.Helper()
	answer, err := http.ReadResponse(in, nil)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"Date", "Access-Control-Allow-Origin", "Access-Control-Expose-Headers", "Vary"} {
		answer.Header.Del(name)
	}
	return rawAnswer{answer.Status, answer.Header, string(body)}
}

// read returns a file of the repository.
func read(t testing.TB, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
