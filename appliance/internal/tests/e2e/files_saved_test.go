//go:build slow

package e2e

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"
)

// savedKind is a kind of file that people write.
type savedKind struct {
	name, file, text string // the file is relative to a home folder
	// show is a shell command whose output shows how the file $F was read. In it, $H is the program.
	show, want string // want is a part of that output
	comments   bool   // whether a comment may follow each line
	json       bool
}

func savedKinds(t *testing.T) []savedKind {
	pkcs8, err := x509.MarshalPKCS8PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	if err != nil {
		t.Fatal(err)
	}
	pairing, err := runSaved(t, "none", "", `$H pair --file new --any-computer >/dev/null 2>&1; cat new`)
	if err != nil {
		t.Fatal(err)
	}
	const (
		one      = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE"
		jwk      = "{\"kty\": \"EC\",\n\"crv\": \"secp256k1\",\n\"d\": \"" + one + "\"}\n"
		imports  = `$H identity import did:cid:ann --key $F --file new && cat new`
		envelope = "{\"protected\": \"e30\",\n\"ciphertext\": \"AAAA\",\n\"recipients\": [{\"header\": {\"kid\": \"did:cid:ann#1\"}}]}\n"
		policy   = `{"scope": {"type": "DID", "did": "did:cid:ann"}, "operator_did": "did:cid:ann",` + "\n" +
			`"ruleset": [{"id": "no-ads", "priority": 0, "conditions": [{"type": "TagEquals", "tag": "Grüße"}],` + "\n" + `"action": {"type": "Reject/v1", "reason_code": 1}}]}` + "\n"
	)
	relay := startRelay(t)
	return []savedKind{
		{name: "settings", file: "holdmail.env", text: "HOLDMAIL_MAILBOXES=did:cid:ann\nHOLDMAIL_HOOK_TTL=3d\n", comments: true,
			show: `$H config --env-file $F | grep -E 'MAILBOXES|HOOK_TTL' | sed 's/line [0-9]*//'`, want: "did:cid:ann"},
		{name: "pull.env", file: ".config/holdmail/pull.env", text: "HOLDMAIL_PULL_RELAY=https://relay.example\nHOLDMAIL_PULL_HOOKS=~/mine\n", comments: true,
			show: `echo a b >mine; $H hook list`, want: "a https://relay.example/hooks/b"},
		{name: "owners", file: "owners", text: "did:cid:ann https://ntfy.example/a#b\ndid:cid:bob\n", comments: true,
			show: `$H mailbox deny did:cid:bob --file $F && $H mailbox allow did:cid:ann --file $F && awk '$1 ~ /did/ {print $1, $2}' $F`, want: "did:cid:ann https://ntfy.example/a#b\n"},
		{name: "hooks", file: "hooks", text: "a b deadline=3s\nc\n", comments: true, show: `$H hook list --hooks $F`, want: "a /hooks/b\nc /hooks/c\n"},
		{name: "secrets", file: "secrets", text: "whsec_a\nwhsec_b\n", comments: true,
			show: `$H hook new a --verify stripe --secret-file $F --hooks h --relay https://relay.example >/dev/null && cat h-secrets/a`, want: "whsec_a\nwhsec_b\n"},
		{name: "stored secrets", file: "h-secrets/a", text: "whsec_a\n", comments: true,
			show: `echo a b verify=stripe >h; echo whsec_b | $H hook secret a --keep-old --hooks h && cat $F`, want: "whsec_b\nwhsec_a\n"},
		{name: "policy", file: "policy.json", text: policy, json: true, show: `$H policy check $F`, want: "Grüße"},
		{name: "JWK", file: "key", text: jwk, json: true, show: imports, want: one},
		{name: "PEM", file: "key", text: string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8})), comments: true, show: imports, want: "Ed25519"},
		{name: "hex", file: "key", text: strings.Repeat("0", 63) + "1\n", comments: true, show: imports, want: one},
		{name: "phrase", file: "key", text: strings.Repeat("abandon\n", 11) + "about\n", comments: true, show: imports, want: "secp256k1"},
		{name: "identity", file: "me.json", text: `{"did": "did:cid:ann", "privateKeyJwk": ` + jwk + "}\n", json: true,
			show: `$H identity relays https://relay.example --file $F && cat $F`, want: one},
		{name: "pairing", file: "relay.json", text: pairing, json: true, show: `$H pair --show --file $F 2>err || { cat err; false; }`, want: "hm1"},
		{name: "envelope", file: "envelope", text: envelope, json: true, show: `$H deposit ` + relay.URL + ` --file $F >ids && wc -l <ids`, want: "1"},
	}
}

func savedAsUTF16(text string, bigEndian bool) string {
	var saved []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		if bigEndian {
			unit = unit>>8 | unit<<8
		}
		saved = append(saved, byte(unit), byte(unit>>8))
	}
	return string(saved)
}

// readable returns the ways to save a file that must give the same result as the clean one.
func (k savedKind) readable() map[string]string {
	ends := func(end string) string { return strings.ReplaceAll(k.text, "\n", end) }
	all := map[string]string{
		"BOM": "\ufeff" + k.text, "CRLF": ends("\r\n"), "CR": ends("\r"), "no final newline": strings.TrimSuffix(k.text, "\n"),
		"UTF-16 LE": savedAsUTF16("\ufeff"+ends("\r\n"), false), "UTF-16 BE": savedAsUTF16("\ufeff"+k.text, true),
		"spaces and empty lines": "\n  " + ends(" \t\n\n  "),
	}
	if k.comments {
		all["comments"] = "# M\xfcller's\n" + ends(" # it's mine\n")
	}
	return all
}

// unreadable returns files that must be refused, by the cause that the message names.
func (k savedKind) unreadable() map[string]string {
	all := map[string]string{"UTF-8": savedAsUTF16("\ufeff"+k.text, false) + "added\n", "zero byte": k.text + "\x00\x00", "save it as UTF-8": savedAsUTF16(k.text, false)}
	switch k.name {
	case "envelope": // it is sent as it is, and may be long
		delete(all, "zero byte")
	case "policy":
		all["too long"] = strings.Repeat(" ", 5<<20) + k.text
	default:
		all["too long"] = "A=" + strings.Repeat("x", 100<<10) + "\n" + k.text
	}
	if k.json {
		all["nested too deeply"] = `{"a":` + strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000) + "}"
	}
	return all
}

// runSaved runs a shell command in a new home folder that has a file.
func runSaved(t *testing.T, file, saved, command string) (output string, err error) {
	t.Helper()
	home := t.TempDir()
	path := filepath.Join(home, file)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("bash", "-o", "pipefail", "-c", command)
	cmd.Dir, cmd.Env = home, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, "H=" + binary, "F=" + file}
	out, err := cmd.CombinedOutput()
	return strings.ReplaceAll(string(out), home, "~"), err
}

func TestEachKindOfFileInEachWayToSaveIt(t *testing.T) {
	t.Parallel()
	for _, k := range savedKinds(t) {
		t.Run(k.name, func(t *testing.T) {
			clean, err := runSaved(t, k.file, k.text, k.show)
			if err != nil || !strings.Contains(clean, k.want) {
				t.Fatalf("the clean file: %v, %q; want %q", err, clean, k.want)
			}
			for way, saved := range k.readable() {
				if got, err := runSaved(t, k.file, saved, k.show); err != nil || got != clean {
					t.Errorf("%s: %v, %q; want %q", way, err, got, clean)
				}
			}
			place := regexp.MustCompile(regexp.QuoteMeta(k.file) + `(.*line |:)\d`)
			for cause, saved := range k.unreadable() {
				if got, err := runSaved(t, k.file, saved, k.show); err == nil || !strings.Contains(got, cause) || !place.MatchString(got) {
					t.Errorf("%v, %.300q; want the file, the line and %q", err, got, cause)
				}
			}
		})
	}
}

func TestEnvelopeIsSentAsItIsUnlessItIsMarked(t *testing.T) {
	const envelope = " {\"ciphertext\":\r\n\"\ufeffü\"}\r"
	got := make(chan []byte, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test compares it
		got <- body
		fmt.Fprint(w, `{"ids":["0d9f6f0e-52a5-4a3c-9a43-6d2c0b7b8e02"]}`)
	}))
	defer server.Close()
	for saved, want := range map[string]string{envelope: envelope, "\ufeff{}": "{}", savedAsUTF16("\ufeff{\"ü\":1}", false): `{"ü":1}`} {
		for _, command := range []string{"$H deposit URL --file $F", "$H deposit URL <$F", "cat $F | $H deposit URL"} {
			if out, err := runSaved(t, "envelope", saved, strings.Replace(command, "URL", server.URL, 1)); err != nil {
				t.Fatalf("%s: %v: %s", command, err, out)
			}
			if sent := <-got; !bytes.Equal(sent, []byte(want)) {
				t.Errorf("%s sends %q, want %q", command, sent, want)
			}
		}
	}
}
