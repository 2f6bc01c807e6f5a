//go:build slow

package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// rulesWithDIDs returns rules of 4,094 units, nearly all of them DIDs of 128 bytes.
func rulesWithDIDs() (rules []extra) {
	dids := slices.Repeat([]string{"did:example:" + strings.Repeat("x", 116)}, 16)
	for i := range 30 { // 137 units each
		conditions := slices.Repeat([]extra{{"type": "RecipientIn", "dids": dids}}, 8)
		rules = append(rules, extra{"id": fmt.Sprint(i), "priority": 0, "conditions": conditions, "action": reject(1)})
	}
	rules[0]["conditions"].([]extra)[0] = extra{"type": "TagAbsent"}
	return rules
}

// rulesWithTargets returns rules of 4,094 units, nearly all of them targets at 64 relays below a URL. The first
// step keeps a message here, and sends a copy.
func rulesWithTargets(url string) (rules []extra) {
	target := func(n int) extra {
		service := fmt.Sprintf(`{"id":"#cache","t":"OpenPayloadCacheService","s":"%s/relay%d"}`, url, n%64)
		id := "did:peer:2.S" + base64.RawURLEncoding.EncodeToString([]byte(service))
		return extra{"service_did": id, "service_id": id + "#cache", "priority": 0, "weight": 1}
	}
	for i, length := range []int{32, 32, 32, 32, 32, 32, 31, 5} { // 18 units for each step
		var steps []extra
		for j := range length {
			targets := []extra{{"service_did": here, "service_id": "#cache", "priority": 1, "weight": 1}}
			if j > 0 {
				targets = nil
			}
			for len(targets) < 16 && (i < 7 || j < 4 || len(targets) < 6) {
				targets = append(targets, target(16*j+len(targets)))
			}
			placement := extra{"desired_replicas": 2, "required_replicas": 1, "selection": "Priority"}
			steps = append(steps, extra{"id": fmt.Sprint(j), "type": "Store", "targets": targets, "placement": placement})
		}
		rules = append(rules, extra{"id": fmt.Sprint(i), "priority": 0, "action": plan(steps...)})
	}
	return rules
}

func TestAPolicyOfAllUnitsWorksWithTheDefaults(t *testing.T) {
	t.Parallel()
	others := httptest.NewUnstartedServer(http.NotFoundHandler())
	others.Config.ErrorLog = log.New(io.Discard, "", 0) // the relay does not trust its certificate
	others.StartTLS()
	t.Cleanup(others.Close)
	for _, engine := range []string{"bolt", "redis"} {
		for name, rules := range map[string][]extra{"DIDs": rulesWithDIDs(), "targets": rulesWithTargets(others.URL)} {
			t.Run(engine+" "+name, func(t *testing.T) {
				r := newRelay(t, "HOLDMAIL_RATE_LIMIT=on", "ARCHON_DIDCOMM_DB="+engine, atHome)
				if r.Env = append(r.Env, "HOLDMAIL_PUBLIC_URL="+r.URL); engine == "redis" {
					server := redistest.New(t, "--appendonly", "no")
					server.Start(t)
					r.Env = append(r.Env, "ARCHON_REDIS_URL="+server.URL)
				}
				r.start(t)
				testLargePolicy(t, r, append(rules, rule("Ads", reject(451))))
			})
		}
	}
}

// testLargePolicy sets rules with the commands, and deposits mail that they refuse and accept.
func testLargePolicy(t *testing.T, r *relay, rules []extra) {
	home := &homeComputer{Dir: t.TempDir()}
	ann := wallet{DID: regexp.MustCompile(`did:key:\w+`).FindString(home.run(t, "identity", "new"))}
	text, err := json.Marshal(extra{"scope": ofDID(ann).json, "operator_did": ann.DID, "ruleset": rules})
	if err != nil {
		t.Fatal(err)
	}
	if units := unitsIn(rules); units != 4096 {
		t.Fatalf("the policy has %d units, want 4096", units)
	}
	file, at := filepath.Join(home.Dir, "policy.json"), "--relay="+r.URL+"/didcomm"
	set := func(text string) (shown string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		home.run(t, "policy", "check", file)
		home.run(t, "policy", "set", file, at)
		return home.run(t, "policy", "show", "--json", at)
	}
	shown := set(string(text))
	if again := set(shown); again != strings.Replace(shown, `"revision": 1`, `"revision": 2`, 1) || len(shown) < len(text) {
		t.Errorf("a policy of %d bytes is shown with %d, and with %d after that was set", len(text), len(shown), len(again))
	}
	t.Logf("%d bytes, and %d as they are shown", len(text), len(shown))
	wantCode(t, r.depositWith(t, "", envelope(900, "ad", ann), extra{"tag": "Ads"}), http.StatusForbidden, "policy_rejected")
	mustDeposit(t, r, envelope(900, "letter", ann))
	home.run(t, "fetch", at, "--out", filepath.Join(home.Dir, "mail"))
	if mail, err := filepath.Glob(filepath.Join(home.Dir, "mail", "*-*")); len(mail) != 1 {
		t.Errorf("fetched %q, %v; want one message", mail, err)
	}
}

// unitsIn returns the number of items in all lists of a policy.
func unitsIn(items []extra) int {
	n := len(items)
	for _, item := range items {
		for _, member := range item {
			switch member := member.(type) {
			case []string:
				n += len(member)
			case []extra:
				n += unitsIn(member)
			case extra:
				n += unitsIn([]extra{member}) - 1
			}
		}
	}
	return n
}
