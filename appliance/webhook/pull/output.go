package pull

import (
	"bytes"
	"encoding/json/v2"
	"net/http"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
)

// scriptAnswer returns what a waiting sender gets of a script's response, and whether the script's output is kept back. A nil
// answer leaves the 200 to the relay, which knows the empty response that each sender wants.
func scriptAnswer(h Hook, request webhook.Request, response webhook.Response) (answer *webhook.Response, keptBack bool) {
	keptBack = h.Answer != passOutput && !isEcho(response.Body, signature.ChallengeValue(request))
	switch {
	case !keptBack && len(response.Body) > 0:
		return &response, false
	case response.Status == http.StatusOK:
		return nil, keptBack
	}
	return &webhook.Response{Status: response.Status}, keptBack
}

// isEcho reports whether output is the value of a challenge and nothing more, alone or in Slack's JSON.
func isEcho(output []byte, challenge string) bool {
	if challenge == "" {
		return false
	}
	if string(bytes.TrimSpace(output)) == strings.TrimSpace(challenge) {
		return true
	}
	var members map[string]string
	err := json.Unmarshal(output, &members) // it refuses a name that comes twice
	return err == nil && len(members) == 1 && members["challenge"] == challenge
}

// maxTailBytes is how many bytes the log keeps of each output stream of a program.
const maxTailBytes = 4 << 10

// tail is a writer that keeps the last maxTailBytes.
type tail struct {
	mu   sync.Mutex // guards the rest; a process that a program leaves behind may write later
	last []byte
	cut  bool
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cut = t.cut || len(t.last)+len(b) > maxTailBytes
	t.last = append(t.last, b[max(0, len(b)-maxTailBytes):]...)
	t.last = t.last[max(0, len(t.last)-maxTailBytes):]
	return len(b), nil
}

func (t *tail) isCut() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.cut
}

// String returns the bytes, without the rest of a character that was cut.
func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	start := 0
	for t.cut && start < utf8.UTFMax-1 && !utf8.RuneStart(t.last[start]) {
		start++
	}
	return string(t.last[start:])
}
