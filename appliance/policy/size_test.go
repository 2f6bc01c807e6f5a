package policy_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/policy"
)

// withDIDs returns a policy of 4,096 units, of which 3,826 are DIDs that did returns.
func withDIDs(did func(int) string) *policy.Policy {
	p := simple()
	p.Rules = many(30, func(i int) policy.Rule {
		return policy.Rule{ID: fmt.Sprint(i), Action: policy.Action{Type: policy.BaseDIDDelivery}, Conditions: many(8, func(int) policy.Condition {
			return policy.Condition{Type: policy.RecipientIn, DIDs: many(16, did)}
		})}
	})
	p.Rules[0].Conditions[0].DIDs = p.Rules[0].Conditions[0].DIDs[:2]
	return p
}

func ofLength(n int) func(int) string {
	return func(int) string { return "did:example:" + strings.Repeat("x", n-len("did:example:")) }
}

func TestTheDIDsOfAPolicyAreLimitedTogether(t *testing.T) {
	if _, err := policy.Parse([]byte(asJSON(t, withDIDs(ofLength(342))))); err != nil {
		t.Errorf("DIDs of 342 bytes: %v", err)
	}
	_, err := policy.Parse([]byte(asJSON(t, withDIDs(ofLength(343)))))
	if e, ok := errors.AsType[*policy.Error](err); !ok || e.Code != policy.CodeComplex {
		t.Errorf("DIDs of 343 bytes: %v, want %s", err, policy.CodeComplex)
	}
}

func BenchmarkParseLarge(b *testing.B) {
	for name, did := range map[string]func(int) string{
		"DIDs of 128 bytes": ofLength(128),
		"keys in DIDs":      func(int) string { return "did:key:z6LSj72tK8brWgZja8NLRwPigth2T9QRiG1uH9oKZuKjdh9p" },
	} {
		text := []byte(asJSON(b, withDIDs(did)))
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				if _, err := policy.Parse(text); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
