package hookcmd

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

func TestTheDoubtsOfAFilterDependOnTheSender(t *testing.T) {
	type traits struct{ hasBranches, hasSpacesInTypes bool }
	decided := map[string]traits{
		"": {}, "stripe": {}, "slack": {}, "standard": {}, "svix": {}, "twilio": {}, "shopify": {}, "token": {},
		"paddle": {}, "hmac:HEADER": {},
		"github": {hasBranches: true}, "bitbucket": {hasBranches: true}, "gitlab": {hasBranches: true, hasSpacesInTypes: true},
	}
	for name, want := range decided {
		got := traits{
			hasBranches:      len(doubtsOfFilter(pull.Hook{Verify: name, Order: "latest"})) > 0,
			hasSpacesInTypes: len(doubtsOfFilter(pull.Hook{Verify: name, On: []string{"a b"}})) == 0,
		}
		if got != want {
			t.Errorf("doubtsOfFilter takes %s for %+v, want %+v", name, got, want)
		}
	}
}

func TestTheLatestOfAllPushesIsDoubted(t *testing.T) {
	for on, want := range map[string]int{"push": 1, "Push Hook": 1, "repo:push": 1, "release": 0, "tag_push": 0} {
		h := pull.Hook{Verify: "gitlab", Order: "latest", On: []string{on}}
		without := doubtsOfFilter(h)
		h.If = []string{"ref=main"}
		if with := doubtsOfFilter(h); len(without) != want || len(with) > 0 {
			t.Errorf("--on %s has the doubts %q, and with a condition %q; want %d and none", on, without, with, want)
		}
	}
}
