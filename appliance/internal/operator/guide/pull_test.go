package guide

import (
	"slices"
	"strings"
	"testing"
)

func TestThePortToForwardIsNamedBeforeTheOrder(t *testing.T) {
	f := newFake(t, "ARCHON_DIDCOMM_PORT=4300")
	if err := f.converse(t.Context(), typed("2|mail.example.org|y|n||||")); err != nil {
		t.Fatal(err)
	}
	const want = "forward port 443 to port 4300"
	if before, _, ordered := strings.Cut(f.out.String(), "setup --https"); !ordered || !strings.Contains(before, want) {
		t.Errorf("want %q before the order:\n%s", want, &f.out)
	}
}

func TestDoctorHomeRunsOnlyForAUserWhosePullCallsTheRelay(t *testing.T) {
	for _, tt := range []struct {
		name          string
		before, after bool
		failures      []string
	}{
		{name: "no pull of this relay"},
		{name: "pull has followed the relay", before: true, after: true},
		{name: "pull still calls the old port", before: true, failures: []string{"doctor home"}},
	} {
		f := newFake(t)
		f.state.pullsHere, f.failures = tt.before, tt.failures
		f.before = func(command) { f.state.pullsHere = tt.after }
		err := f.converse(t.Context(), typed("2|mail.example.org|y|n||||"))
		asUser := strings.Contains(f.out.String(), "$ holdmail doctor home\n")
		if slices.Contains(f.ran, "doctor home") != tt.before || asUser != tt.before || (err != nil) != (tt.failures != nil) {
			t.Errorf("%s: got %v and the commands %q, want doctor home as the user: %t", tt.name, err, f.ran, tt.before)
		}
	}
}
