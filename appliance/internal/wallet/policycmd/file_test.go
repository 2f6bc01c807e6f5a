package policycmd

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestErrorsInAPolicyFileGiveTheLine(t *testing.T) {
	const alone = `{
"scope": {"type": "DID", "did": "did:web:ann.example"},
"operator_did": "did:web:ann.example",
"policy_ttl_seconds": 60,
"ruleset": [{"id": "all", "priority": 0, "action": {"type": "BaseDidDelivery/v1"}}]
}`
	for _, tt := range []struct{ name, old, new, want string }{
		{"valid", "", "", ""},
		{"valid with a revision first", `"scope"`, `"revision": 1, "scope"`, ""},
		{"a value of the wrong type", "60", `"x"`, "policy.json:4: invalid_"},
		{"a missing comma", "60,", `60 "revision": 1,`, "policy.json:4: invalid_json"},
		{"a comma too many", "}}]", "}},]", "policy.json:5: invalid_json"},
		{"a mistyped first member", `"scope"`, `"scpoe"`, `unknown member "scpoe"`},
		{"a mistyped ruleset", `"ruleset"`, `"rules"`, `unknown member "rules"`},
		{"a mistyped DID", "did:web:ann.example", "did:key:zTypo", "policy.json:2: "},
	} {
		text := strings.ReplaceAll(alone, tt.old, tt.new)
		for form, text := range map[string]string{"alone": text, "in a record": `{"policy": ` + text + `}`} {
			t.Run(tt.name+", "+form, func(t *testing.T) {
				file, err := readPolicyFile(wallettest.WriteFile(t, "policy.json", text))
				if err == nil {
					err = file.checkDIDs(nil)
				}
				wallettest.WantError(t, err, tt.want)
			})
		}
	}
}
