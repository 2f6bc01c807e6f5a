package cli

import (
	"cmp"
	"testing"
)

func TestOnlyABareOnionNameIsCompleted(t *testing.T) {
	for typed, want := range map[string]string{
		"name.onion": "http://name.onion", " NAME.Onion:81/didcomm ": "http://NAME.Onion:81/didcomm",
		"": "", "https://name.onion": "", "relay.example": "", "did:web:name.onion": "", "ann@name.onion": "", "relay.example/name.onion": "",
	} {
		if got := CompleteOnion(typed); got != cmp.Or(want, typed) {
			t.Errorf("CompleteOnion(%q) = %q", typed, got)
		}
	}
}
