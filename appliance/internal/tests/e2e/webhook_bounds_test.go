//go:build slow

package e2e

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// random returns a random body of size bytes that depends on seed.
func random(seed, size int) []byte {
	body := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(body)
	return body
}

// With higher limits the relay accepts a webhook of 25 MiB, the longest that
// senders make.
func TestWebhookBodyLimitCanBeRaised(t *testing.T) {
	t.Parallel()
	const size = 25 << 20
	h, path := pulledHook(t, "long", "HOLDMAIL_HOOK_MAX_BODY="+strconv.Itoa(size), "HOLDMAIL_MEMORY_BUDGET=201326592",
		"HOLDMAIL_HOOK_MAX_BYTES=268435456")
	body := random(1, size)
	curl(t, h.relay.URL+path, body, "-H", "Content-Type: application/octet-stream")
	sum := sha256.Sum256(body)
	if got := h.receiver.await(t, 1)[0]; got.Size != size || got.SHA256 != hex.EncodeToString(sum[:]) {
		t.Errorf("%d bytes came, or others, want %d", got.Size, size)
	}
	a := h.deliver(t, path, string(body)+"x")
	if a.Status != http.StatusRequestEntityTooLarge {
		t.Errorf("a byte more is answered %d, want 413", a.Status)
	}
}

// The files and the log of the relay hold nothing of a webhook in plain text, nor
// its hook URL, nor the token of the queue.
func TestStoredWebhooksAreUnreadable(t *testing.T) {
	t.Parallel()
	h, path := pulledHook(t, "rest")
	h.stop(t)
	id := filepath.Base(path)
	secrets := map[string]string{
		"the address":      id,
		"its query":        "question-of-the-sender",
		"a header":         "X-Header-Of-The-Sender",
		"a header's value": "value-of-the-sender",
		"the body":         strings.Repeat("words of the sender ", 50),
		"the token":        h.token(t),
	}
	h.deliver(t, path+"?"+secrets["its query"], secrets["the body"], secrets["a header"], secrets["a header's value"])
	h.relay.stop(t)

	hash := sha256.Sum256([]byte(id))
	found := false
	for name, content := range h.relay.files(t) {
		found = found || bytes.Contains(content, hash[:])
		for what, secret := range secrets {
			for form, sought := range forms(secret) {
				if bytes.Contains(content, sought) {
					t.Errorf("%s holds %s %s", name, what, form)
				}
			}
		}
	}
	if !found {
		t.Error("no file holds the hash of the address: these are not the files of the relay")
	}
	for what, secret := range secrets {
		if strings.Contains(h.relay.log.String(), secret) {
			t.Errorf("the log tells %s:\n%s", what, h.relay.log)
		}
	}
}

// forms returns the ways in which a file could hold a secret that is not encrypted.
func forms(secret string) map[string][]byte {
	part := []byte(secret[:min(len(secret), 60)])
	return map[string][]byte{
		"as it is":      part,
		"in hex":        []byte(hex.EncodeToString(part)),
		"in lower case": bytes.ToLower(part),
	}
}

// files returns the contents of the relay's files by name.
func (r *relay) files(t testing.TB) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	entries, err := os.ReadDir(r.Dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if !e.Type().IsRegular() {
			continue // the operator's socket
		}
		content, err := os.ReadFile(filepath.Join(r.Dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		all[e.Name()] = content
	}
	return all
}

// A relay without a home computer has no webhook API. With one, it answers 404 for
// a hook that does not exist.
func TestUnknownHooksAreNotFound(t *testing.T) {
	t.Parallel()
	unpaired := startRelay(t)
	h, path := pulledHook(t, "door")
	for _, tt := range []struct {
		r            *relay
		method, path string
		want         int
	}{
		{unpaired, "POST", path, 404},
		{unpaired, "GET", "/relay/v1/status", 404},
		{unpaired, "PUT", "/relay/v1/hooks", 404},
		{h.relay, "POST", path + "x", 404},
		{h.relay, "PROPFIND", path, 405},
		{h.relay, "GET", "/relay/v1/status", 401},
		{h.relay, "GET", "/relay/v1/next", 401},
		{h.relay, "POST", "/relay/v1/ack", 401},
		{h.relay, "PUT", "/relay/v1/hooks", 401},
	} {
		a, err := tt.r.call(tt.method, tt.path, "", nil)
		if err != nil || a.Status != tt.want {
			t.Errorf("%s %s: %d, %v, want %d", tt.method, tt.path, a.Status, err, tt.want)
		}
	}
	if a := h.ask(t, "POST", path+"/more", ""); a.Status != http.StatusNotFound { // only the home computer knows its paths
		t.Errorf("a path below the hook: %d, want 404", a.Status)
	}
	if got := h.receiver.handled(t); len(got) > 0 {
		t.Errorf("%d deliveries came", len(got))
	}
}
