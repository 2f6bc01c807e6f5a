package problemkind

import (
	"testing"
)

// The keys are from the files of release 4 in appliance/command/testdata/released.
func TestReleasedKeysHaveTheirKinds(t *testing.T) {
	for key, want := range map[string]Kind{"d77292c35814dbb3": Clock, "644f0a3d1eb36e40": NoAddress, "9e7b25c3eb47c760": ""} {
		if got := OfReleased(key, "a text"); got != want {
			t.Errorf("OfReleased(%s) = %q, want %q", key, got, want)
		}
	}
	if got := OfReleased("b3be62c2cc5da0b2", "hook door: requests that the relay refused"); got.Row().Alert != Loss {
		t.Errorf("the kind of a hook's problem is %q, want an event", got)
	}
	for want, got := range map[string]string{
		"8828bd60fbc694ce": MailExpired.Key(), "d238c499089bb3e5": BackupFailed.KeyAbout("database"), "880bddb8b053a6aa": HookRefused.KeyAbout("shop 413"),
	} {
		if got != want {
			t.Errorf("the key of a dismissal is %s, want %s", got, want)
		}
	}
}
