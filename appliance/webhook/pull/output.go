package pull

import (
	"bytes"
	"encoding/json/v2"
	"net/http"
	"strings"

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
