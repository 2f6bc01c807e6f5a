//go:build slow

package guide

import (
	"errors"
	"strings"
	"testing"
)

func TestTheEndOfInputLeavesAtEachQuestion(t *testing.T) {
	complete := newFake(t)
	if err := complete.converse(t.Context(), typed(everything)); err != nil {
		t.Fatal(err)
	}
	all := complete.short(strings.Join(complete.ran, "\n"))
	input := strings.ReplaceAll(everything, "|", "\n")
	for n := range len(input) + 1 { // half a line is no answer either
		f := newFake(t)
		err := f.converse(t.Context(), strings.NewReader(input[:n]))
		if got := f.short(strings.Join(f.ran, "\n")); !errors.Is(err, errLeft) || !strings.HasPrefix(all, got) || strings.Contains(got, "HEARTBEAT") {
			t.Errorf("after %q: got %v and the commands\n%s\nwant errLeft and the first of\n%s", input[:n], err, got, all)
		}
	}
}
