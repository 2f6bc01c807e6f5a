package appliance

import (
	"bytes"
	"crypto/sha256"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/config"
	"github.com/holdmail/holdmail/appliance/internal/engine"
)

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
