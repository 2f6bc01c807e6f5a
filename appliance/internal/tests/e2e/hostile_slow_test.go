//go:build slow

package e2e

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// A terminal obeys control characters, and shows text in another order after U+202E.
func TestCommandsPrintNothingThatATerminalObeys(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	const quoted = `\u001b]0;hacked\u0007\r\u009b2J\u007f\u202e`
	message := `{"messages":[{"id":"%s","message":"` + quoted + `"}]}`
	for name, url := range map[string]string{
		"an error": hostileRelay(t, send(503, `{"error":"`+quoted+`"}`), send(503, `{"error":"`+quoted+`"}`)),
		"no JSON":  hostileRelay(t, send(200, "\x1b]0;hacked\a\x9b2J"), send(200, "\x1b]0;hacked\a\x9b2J")),
		"ids":      hostileRelay(t, send(200, fmt.Sprintf(message, quoted)), send(200, `{"ids":["`+quoted+`"],"ready":true}`)),
		"an envelope": hostileRelay(t, send(200, fmt.Sprintf(message, "5f0c5f4e-0c1c-4e1e-9d53-000000000000")),
			send(200, `{"keyId":"`+quoted+`","ready":true,"removed":1}`)),
		"a policy":          hostileRelay(t, send(500, ""), send(200, hostilePolicy(`é\u202e`))),
		"an invalid policy": hostileRelay(t, send(500, ""), send(200, hostilePolicy(quoted))),
	} {
		for _, args := range [][]string{
			{"deposit", url}, {"deliver", "https://other.example", "--via", url}, {"fetch", url}, {"fetch", url, "--out", "mail"}, {"selftest", url},
			{"mailbox", "show", url}, {"remove", url, "a"}, {"remove", url, "--all"},
			{"fetch", "--relay", url, "--relay", url}, {"policy", "show", "--relay", url}, {"policy", "show", "--json", "--relay", url}, {"policy", "explain", "--relay", url},
			{"policy", "refuse", "--tag", "a", "--relay", url}, {"policy", "copy-to", url},
			{"pull", "--once", "--relay", url, "--to", "http://" + porttest.Closed(t)}, {"doctor", "--relay", url},
		} {
			out, _ := u.run(t, args...)
			if strings.ContainsFunc(out, func(c rune) bool { return (c < ' ' || c > '~') && !strings.ContainsRune("\nµé", c) }) || len(out) > 2000 { // A tag keeps its letters.
				t.Errorf("%s: holdmail %s printed %.2000q", name, args[0], out)
			}
		}
	}
}

// hostilePolicy returns an answer with a policy that has text wherever a policy may have it.
func hostilePolicy(text string) string {
	peer := "did:peer:2.S" + base64.RawURLEncoding.EncodeToString([]byte(`{"id":"#relay","t":"dm","s":"\n\u001b]0;hacked\u0007\u202eé"}`))
	return fmt.Sprintf(`{"revision":1,"endpoint":"http://localhost","policy":{"scope":{"type":"DID","did":"did:web:a.example"},"operator_did":"did:web:a.example","revision":1,
		"ruleset":[{"id":"a","priority":1,"conditions":[{"type":"TagEquals","tag":"%s"}],"action":{"type":"DeliveryPlan/v1","entry_step":"a","steps":[
			{"id":"a","type":"Forward","targets":[{"service_did":%q,"service_id":"#relay","priority":0,"weight":1}]}]}}]}}`, text, peer)
}
