package policy_test

import (
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/policy"
)

const hostileBytes = 64 << 10 // enough for all units of a policy

// hostile returns texts that would cost a careless parser much time or memory.
func hostile(t testing.TB) map[string]string {
	t.Helper()
	repeat := func(start, item, end string) string {
		return start + strings.Repeat(item, (hostileBytes-len(start)-len(end))/len(item)) + end
	}
	var names strings.Builder
	for i := 0; names.Len() < hostileBytes-100; i++ {
		fmt.Fprintf(&names, `"%x":0,`, i)
	}
	plans, keys := simple(), simple()
	plans.Rules = many(9, func(i int) policy.Rule { return policy.Rule{ID: fmt.Sprint(i), Action: forks(64)} })
	keys.Rules[0].Conditions = many(8, func(int) policy.Condition {
		return policy.Condition{Type: policy.RecipientIn, DIDs: many(16, func(int) string { return "did:key:z6LSj72tK8brWgZja8NLRwPigth2T9QRiG1uH9oKZuKjdh9p" })}
	})
	keys.Rules = many(8, func(i int) policy.Rule { r := keys.Rules[0]; r.ID = fmt.Sprint(i); return r })
	texts := map[string]string{
		"levels":         repeat(``, `[`, ``),
		"rules":          repeat(`{"ruleset":[{}`, `,{}`, `]}`),
		"steps":          repeat(`{"ruleset":[{"action":{"steps":[{}`, `,{}`, `]}}]}`),
		"steps in rules": `{"ruleset":[{}` + strings.Repeat(`,{"action":{"steps":[{}`+strings.Repeat(`,{}`, 126)+`]}}`, 126) + `]}`,
		"nulls in rules": `{"ruleset":[{}` + strings.Repeat(`,{"conditions":[{}`+strings.Repeat(`,{}`, 126)+`]}`, 126) + `]}`,
		"names":          `{"scope":{"type":{` + names.String() + `"":0}}}`,
		"a long DID":     repeat(`{"scope":{"type":"DID","did":"did:x:`, `%aa`, `"}}`),
		"many labels":    repeat(`{"scope":{"type":"PERSONA","persona":"a`, `.a`, `"}}`),
		"a number":       repeat(`{"revision":`, `9`, `}`),
		"escapes":        repeat(`{"scope":{"type":"`, `\u0041`, `"}}`),
		"transitions":    asJSON(t, plans),
		"keys in DIDs":   asJSON(t, keys),
	}
	for name, text := range texts {
		if len(text) < hostileBytes*3/4 || len(text) > hostileBytes {
			t.Fatalf("%s has %d bytes", name, len(text))
		}
	}
	return texts
}

func asJSON(t testing.TB, p *policy.Policy) string {
	t.Helper()
	text, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestParseNeedsLittleMemoryForHostileTexts(t *testing.T) {
	for name, text := range hostile(t) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _ = policy.Parse([]byte(text))
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > 16*hostileBytes {
			t.Errorf("%s: Parse allocated %d KiB for a text of %d KiB", name, used>>10, len(text)>>10)
		}
	}
}

func BenchmarkParse(b *testing.B) {
	texts := hostile(b)
	texts["a usual policy"] = valid
	for name, text := range texts {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				_, _ = policy.Parse([]byte(text))
			}
		})
	}
}
