//go:build slow

package e2e

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/storage"
)

// policyOwner is an owner that uses the commands of holdmail, and refuses mail with the tag ads.
type policyOwner struct {
	relay    *relay
	identity string // path of its file
	did      string
}

func newPolicyOwner(t testing.TB, r *relay) policyOwner {
	t.Helper()
	o := policyOwner{relay: r, identity: filepath.Join(t.TempDir(), "identity.json")}
	mustRun(t, r.command("identity", "new", "--file", o.identity))
	kid := mustRun(t, r.command("identity", "show", "--kid", "--file", o.identity))
	o.did, _, _ = strings.Cut(kid, "#")
	o.want(t, true, "ads", "refuse", "--tag", "ads")
	return o
}

// want runs a sub-command of holdmail policy. It must succeed or fail, and print the text.
func (o policyOwner) want(t testing.TB, success bool, text string, args ...string) {
	t.Helper()
	args = append(append([]string{"policy"}, args...), "--relay", o.relay.URL, "--identity", o.identity)
	if out, err := o.relay.command(args...).CombinedOutput(); (err == nil) != success || !strings.Contains(string(out), text) {
		t.Fatalf("%v: %v, want success = %t and %q:\n%s\n%s", args[:2], err, success, text, out, o.relay.log)
	}
}

func (o policyOwner) wantIgnored(t testing.TB, want int) {
	t.Helper()
	out, _ := o.relay.command("status", "--json").Output() // its exit code reports problems of the relay
	var s struct {
		Store struct{ Policies struct{ Ignored int } }
	}
	if err := json.Unmarshal(out, &s); err != nil || s.Store.Policies.Ignored != want {
		t.Errorf("status shows %d ignored policies, %v; want %d", s.Store.Policies.Ignored, err, want)
	}
}

// recoverFrom damages the policy of an owner several times, and has the owner repair it in each possible way.
func (o policyOwner) recoverFrom(t *testing.T, damage func()) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "policy.json")
	saved := mustRun(t, o.relay.command("policy", "show", "--json", "--relay", o.relay.URL, "--identity", o.identity))
	if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
		t.Fatal(err)
	}
	for n, repair := range [][]string{{"set", file}, {"refuse", "--tag", "ads"}, {"none"}} {
		damage()
		packed := envelope(600, repair[0], wallet{DID: o.did})
		wantType(t, o.relay.depositWith(t, "", packed, extra{"tag": "ads"}), http.StatusOK)
		o.relay.logs(t, "a delivery policy is ignored")
		o.wantIgnored(t, 1)
		o.want(t, false, "holdmail policy none", "show")
		o.want(t, true, "was damaged", repair...)
		o.want(t, true, "Mail for", "show")
		o.wantIgnored(t, 0)
		if repair[0] != "none" {
			wantCode(t, o.relay.depositWith(t, "", envelope(600, "refused", wallet{DID: o.did}), extra{"tag": "ads"}), http.StatusForbidden, "policy_rejected")
		}
		mail := mustRun(t, o.relay.command("fetch", "--keep", "--relay", o.relay.URL, "--identity", o.identity))
		if got := strings.Count(mail, "ciphertext"); got != n+1 {
			t.Errorf("%d messages were fetched, want %d", got, n+1)
		}
	}
}

// storeUnparsable replaces the policy of a DID in the file of a stopped relay by text that is not a policy.
func storeUnparsable(t testing.TB, r *relay, did string) {
	t.Helper()
	store := openStore(t, r)
	defer store.Close()
	scope := storage.PolicyScope{Recipient: did}
	set, err := store.Mailbox().Policies(t.Context(), scope)
	if err == nil {
		err = store.Mailbox().SetPolicy(t.Context(), scope, storage.PolicyRecord{Revision: set[0].Revision + 1, Document: []byte(`{"policy":7}`)}, storage.Source{})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// changePolicyBit changes a bit of each policy in the file of a stopped relay.
func changePolicyBit(t testing.TB, r *relay, _ string) {
	t.Helper()
	path := filepath.Join(r.Dir, "holdmail.db")
	file, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, bytes.ReplaceAll(file, []byte(`{"policy":{`), []byte(`{"policy";{`)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func policyDamages() map[string]func(t testing.TB, r *relay, did string) {
	return map[string]func(testing.TB, *relay, string){"not a policy": storeUnparsable, "a changed bit": changePolicyBit}
}

func TestAnOwnerReplacesADamagedPolicy(t *testing.T) {
	t.Parallel()
	for name, damage := range policyDamages() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startRelay(t)
			o := newPolicyOwner(t, r)
			o.recoverFrom(t, func() {
				r.stop(t)
				damage(t, r, o.did)
				r.launch(t)
			})
		})
	}
}

func TestTheToolsAgreeAboutADamagedPolicy(t *testing.T) {
	t.Parallel()
	for name, damage := range policyDamages() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, other := startRelay(t), newRelay(t)
			o := newPolicyOwner(t, r)
			wantType(t, r.depositWith(t, "", envelope(600, "kept", wallet{DID: o.did}), nil), http.StatusOK)
			r.stop(t)
			damage(t, r, o.did)
			file, saved := filepath.Join(r.Dir, "holdmail.db"), filepath.Join(t.TempDir(), "saved.db")
			wantDamagedPolicy(t, other.command("check", file))
			wantDamagedPolicy(t, other.command("restore", file))
			if out := mustRun(t, other.command("salvage", file, saved)); !damagedPolicy.MatchString(out) {
				t.Errorf("salvage does not name the policy:\n%s", out)
			}
			if out := mustRun(t, other.command("restore", saved)); !strings.Contains(out, "messages in the backup: 1 ") {
				t.Errorf("the salvaged file lacks the message:\n%s", out)
			}
			r.launch(t)
			wantDamagedPolicy(t, r.command("check"))
			o.want(t, true, "was damaged", "none")
			mustRun(t, r.command("check"))
		})
	}
}

var damagedPolicy = regexp.MustCompile(`entry [0-9a-f]+ of the delivery policies`)

func wantDamagedPolicy(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err == nil || !damagedPolicy.Match(out) {
		t.Errorf("%v: %v, want a failure that names the policy:\n%s", cmd.Args[1:], err, out)
	}
}
