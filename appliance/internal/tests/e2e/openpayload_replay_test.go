//go:build slow

package e2e

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// capture is an exchange of a public tool with a server, from testdata/openpayload.
type capture struct {
	request
	name     string
	status   int
	response string
}

// captureOrder is the order in which the exchanges happened, by their nonces and times. One number may be two files.
const captureOrder = "01 02 03 04 05 06 07 08 09 11 12 13 14 15 16 17 44 18 19 20 21 22 23 24 25 26 27 30 31 28 29 32 33 34 35 42 40 41 43 36 37"

func readCaptures(t *testing.T, number string) (all []capture) {
	t.Helper()
	files, _ := filepath.Glob("testdata/openpayload/" + number + "-*.http")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		sent, answered, _ := strings.Cut(string(text), "\r\n---- response ")
		head, body, _ := strings.Cut(sent, "\r\n\r\n")
		lines := strings.Split(head, "\r\n")
		first := strings.Fields(lines[0])
		c := capture{request: request{first[0], first[1], map[string]string{}, body}, name: filepath.Base(file), response: strings.TrimSpace(answered[3:])}
		c.status, _ = strconv.Atoi(answered[:3])
		for _, line := range lines[1:] {
			name, value, _ := strings.Cut(line, ": ")
			c.Header[name] = value
		}
		all = append(all, c)
	}
	return all
}

// expiryForm finds the expiry that the server has chosen for a request: five minutes after the call.
var expiryForm = regexp.MustCompile(`[":](1796\d{9})"`)

func expiryIn(text string) (digits string, at time.Time) {
	if found := expiryForm.FindStringSubmatch(text); found != nil {
		ms, _ := strconv.ParseInt(found[1], 10, 64)
		return found[1], time.UnixMilli(ms)
	}
	return "", at
}

// moment returns when the exchange happened, if it says so.
func (c capture) moment() (time.Time, bool) {
	if digits, at := expiryIn(c.response); digits != "" {
		return at.Add(-5 * time.Minute), true
	}
	at, err := time.Parse(time.RFC3339, c.Header["X-Timestamp"])
	return at, err == nil
}

// The captures have gaps, which the test fills: the message that 11 lists was not captured, nor were 18 of the 20 chunks.
// The bodies of the other two (12, 13) and the answer with all chunks (15) are cut after 4,000 bytes.
func TestOpenPayloadCapturesReplay(t *testing.T) {
	t.Parallel()
	r, clock := newBoard(t, withOpenPayload, "HOLDMAIL_OPENPAYLOAD_LIVE=open", "HOLDMAIL_PUBLIC_URL=http://127.0.0.1:18080")
	r.start(t)
	owner := payloadOwner{DID: "did:openpayload:NYQUUvnBTReX2kV2Fccqo9"}
	chunks, allChunks := capturedChunks(t, owner)
	replayed := 0
	for number := range strings.FieldsSeq(captureOrder) {
		for _, c := range readCaptures(t, number) {
			if at, ok := c.moment(); ok {
				clock.set(t, at.Add(-time.Second), true) // set rounds to seconds
			}
			switch number {
			case "11":
				r.mustRelay(t, "accepted", owner.envelope(1, extra{"message_id": "3316bef0-71af-4ae4-a100-0359e5a2d6de", "ttl": "1h"}))
			case "12":
				clock.pass(t, time.Hour) // in place of the acknowledgement, for which the test has no key
				c.Body = chunks[0]
			case "13":
				r.mustRelay(t, "staged", chunks[1:19]...)
				c.Body = chunks[19]
			case "15":
				if !strings.HasPrefix(allChunks, strings.ReplaceAll(c.response, " ", "")) {
					t.Errorf("the expected chunks do not begin as %s does", c.name)
				}
				c.response = allChunks
			}
			t.Run(c.name, func(t *testing.T) { c.replay(t, r) })
			replayed++
		}
	}
	if replayed != 62 {
		t.Errorf("%d exchanges were replayed, want 62", replayed)
	}
}

// capturedChunks returns the set that the summary in 14 lists, and the answer with all its chunks.
func capturedChunks(t *testing.T, owner payloadOwner) (chunks []string, all string) {
	t.Helper()
	var items []string
	summary := answer{Status: http.StatusOK, Body: []byte(readCaptures(t, "14")[0].response)}
	for i, m := range decoded[struct{ Messages []extra }](t, summary).Messages {
		id, chunk := m["message_id"], owner.envelope(100, merged(m, extra{"ttl": "24h"}))
		if number, captured := map[int]string{0: "12", 19: "13"}[i]; captured {
			delete(m, "message_id")
			chunk = strings.TrimSuffix(readCaptures(t, number)[0].Body, "...(cut)") + `"},` + jsonText(m)[1:]
		}
		chunks, items = append(chunks, chunk), append(items, fmt.Sprintf(`{"message_id":%q,"envelope":%s}`, id, chunk))
	}
	return chunks, `{"complete":true,"chunks":[` + strings.Join(items, ",") + `]}`
}

// replay sends the request, and compares each member of the captured answer.
func (c capture) replay(t *testing.T, r *relay) {
	if c.status == http.StatusSwitchingProtocols {
		c.replayUpgrade(t, r)
		return
	}
	a := r.send(t, c.request)
	wantType(t, a, c.status)
	text := string(a.Body)
	if theirs, want := expiryIn(c.response); theirs != "" { // it differs by the milliseconds that the call took
		ours, got := expiryIn(text)
		if got.Sub(want).Abs() > time.Minute {
			t.Errorf("the request expires at %v, want %v", got, want)
		}
		text = strings.NewReplacer(ours, theirs, hex.EncodeToString([]byte(ours)), hex.EncodeToString([]byte(theirs))).Replace(text)
	}
	var got, want map[string]any
	if err := errors.Join(json.Unmarshal([]byte(text), &got), json.Unmarshal([]byte(c.response), &want)); err != nil {
		t.Fatal(err)
	}
	compareMembers(t, got, want)
}

// compareMembers allows more members in the answer and in a persona, and any text where the tools only print it.
func compareMembers(t *testing.T, got, want map[string]any) {
	for name, value := range want {
		inner, isObject := got[name].(map[string]any)
		text, _ := got[name].(string)
		switch {
		case name == "persona" && isObject:
			compareMembers(t, inner, value.(map[string]any))
		case text != "" && (name == "tx_id" || name == "tx_hash" || name == "message" && want["error"] != nil):
		case !cmp.Equal(got[name], value):
			t.Errorf("%s (-want +got):\n%s", name, cmp.Diff(value, got[name]))
		}
	}
}

func (c capture) replayUpgrade(t *testing.T, r *relay) {
	req, _ := http.NewRequestWithContext(t.Context(), c.Method, r.URL+c.Path, nil)
	for name, value := range c.Header {
		req.Header.Set(name, value)
	}
	resp, err := r.client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	const want = `{"connectionKey":"did:openpayload:NYQUUvnBTReX2kV2Fccqo9::hello-ws","status":"ok","type":"welcome"}`
	if frame, err := bufio.NewReader(resp.Body).ReadString('}'); resp.StatusCode != c.status || !strings.HasSuffix(frame, want) {
		t.Errorf("answer %d %q, %v; want %d %s", resp.StatusCode, frame, err, c.status, want)
	}
}
