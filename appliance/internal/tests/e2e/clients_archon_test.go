package e2e

import (
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// settings returns the lines NAME=value of examples whose names the relay knows.
func settings(examples string) []string {
	lines := regexp.MustCompile(`(?m)^[A-Z_]+=.*$`).FindAllString(examples, -1)
	for i, line := range lines {
		if strings.HasPrefix(line, "ARCHON_DIDCOMM_URL=") {
			return append(lines[:i:i], lines[i+1:]...) // for the gateway
		}
	}
	return lines
}

// relayOfGateway returns the URL at which examples tell a gateway to find its relay. A container must be able to reach it.
func relayOfGateway(t testing.TB, examples string) *url.URL {
	t.Helper()
	_, rest, _ := strings.Cut(examples, "ARCHON_DIDCOMM_URL=")
	line, _, _ := strings.Cut(rest, "\n")
	to, err := url.Parse(line)
	if err != nil {
		t.Fatal(err)
	}
	if ip, err := netip.ParseAddr(to.Hostname()); err != nil || ip.IsLoopback() {
		t.Fatalf("the gateway looks for its relay at %q, want an address of the machine outside its container", line)
	}
	return to
}

// Each test of a setup starts the relay with the settings of docs/archon.md, and a simulated node.
// Only ports and the addresses of the node and of Docker's bridge are replaced.

func TestAWalletHasItsMailBehindAGateway(t *testing.T) {
	n := startNode(t)
	page := examples(t, "archon.md", "holdmail behind a gateway")
	to := relayOfGateway(t, page)
	page = strings.NewReplacer("http://localhost:4224", n.URL, to.Hostname(), "127.0.0.1").Replace(page)
	r := startRelay(t, settings(page)...)
	wantArchonWallet(t, startGateway(t, n.URL, r.URL, "https://node.example.org"), "https://node.example.org/didcomm")
}

func TestAWalletHasItsMailAtItsOnlyAddress(t *testing.T) {
	n := startNode(t)
	page := examples(t, "archon.md", "holdmail as the only address of a wallet")
	r := startRelay(t, append(settings(strings.ReplaceAll(page, "https://node.example.com", n.URL)), "ARCHON_GATEKEEPER_URL=")...)
	wantArchonWallet(t, r.URL, "https://mail.example.org/didcomm")
}

// wantArchonWallet checks that a wallet needs only the URL front. The wallet creates a DID at the
// node and finds endpoint, the address to publish. Its owner then reads and clears the mailbox
// with the command line.
func wantArchonWallet(t *testing.T, front, endpoint string) {
	t.Helper()
	w := newWallet(t)
	site := &relay{URL: front, client: &http.Client{Transport: http.DefaultTransport}, log: &output{}}
	var document struct {
		VerificationMethod []struct{ PublicKeyJWK map[string]string }
	}
	if err := json.Unmarshal([]byte(w.document()), &document); err != nil {
		t.Fatal(err)
	}
	node := func(method, path string, body any) answer {
		text, err := json.Marshal(body)
		if err != nil {
			t.Fatal(err)
		}
		return site.send(t, request{method, path, header("Content-Type", "application/json"), string(text)})
	}
	decode(t, node(http.MethodPost, "/api/v1/did", map[string]any{"type": "create", "publicJwk": document.VerificationMethod[0].PublicKeyJWK}), &w.DID)
	wantJSON(t, node(http.MethodGet, "/api/v1/ready", nil), `true`)
	wantJSON(t, node(http.MethodGet, "/api/v1/capabilities", nil), `{"didcomm":true,"lightning":false,"names":false,"cashu":false}`)
	wantJSON(t, node(http.MethodGet, "/api/v1/didcomm-endpoint", nil), `{"endpoint":"`+endpoint+`"}`)

	home := t.TempDir()
	holdmail := func(stdin string, args ...string) string {
		t.Helper()
		cmd := exec.Command(binary, args...)
		cmd.Env = append(os.Environ(), "HOME="+home, "XDG_CONFIG_HOME=")
		cmd.Stdin = strings.NewReader(stdin)
		var errors strings.Builder
		cmd.Stderr = &errors
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("holdmail %q: %v\n%s", args, err, &errors)
		}
		return string(out)
	}
	mail := front + "/didcomm"
	kid := w.DID + "#key-agreement-1"
	if got := holdmail(hex.EncodeToString(w.key.Serialize()), "identity", "import", kid); got != w.DID+"\n" {
		t.Fatalf("imported %q, want %s", got, w.DID)
	}
	packed := strings.ReplaceAll(string(envelope(900, "hello", w)), w.KeyID(), kid)
	junk := strings.ReplaceAll(string(envelope(900, "junk", w)), w.KeyID(), w.DID+"#old")
	first := strings.TrimSpace(holdmail(packed, "deposit", mail))
	second := strings.TrimSpace(holdmail(junk, "deposit", mail))
	list := strings.Fields(holdmail("", "mailbox", "show", mail, "--audience", endpoint))
	if len(list) != 8 || list[0] != first || list[3] != "#key-agreement-1" || list[4] != second || list[7] != "#old" {
		t.Errorf("mailbox show lists %q, want %s and %s with their keys", list, first, second)
	}
	if got := holdmail("", "remove", mail, second); got != "1 removed\n" {
		t.Errorf("remove says %q", got)
	}
	var got message
	if err := json.Unmarshal([]byte(holdmail("", "fetch", mail)), &got); err != nil || got.ID != first || got.Message != packed {
		t.Errorf("fetched %+v, %v; want the envelope", got, err)
	}
	if rest := holdmail("", "mailbox", "show", mail); rest != "" {
		t.Errorf("the mailbox still has %q", rest)
	}
}

func TestClientsBehindAGatewayHaveBudgetsOfTheirOwn(t *testing.T) {
	r := startRelay(t, "HOLDMAIL_RATE_LIMIT=on", "HOLDMAIL_TRUSTED_PROXIES=127.0.0.1",
		"ARCHON_DRAWBRIDGE_DIDCOMM_READ_PER_SOURCE=1", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=3600")
	site := &relay{URL: startGateway(t, "", r.URL, ""), client: r.client, log: r.log}
	for _, tt := range []struct {
		address string // as the proxy in front of the gateway writes it
		status  int
	}{{"203.0.113.1", 200}, {"203.0.113.1", 429}, {"203.0.113.2", 200}} {
		a := site.send(t, request{http.MethodGet, "/didcomm/api/v1/challenge", header("X-Forwarded-For", tt.address), ""})
		if a.Status != tt.status {
			t.Errorf("%s gets %d %s, want %d", tt.address, a.Status, a.Body, tt.status)
		}
	}
}
