//go:build unix

package envfile_test

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

func TestABackslashEscapes(t *testing.T) {
	for text, want := range map[string]string{`A=1\ #2`: "1 #2", `A="\"\$\n"`: `"$\n`, "A=1,\\\n2": "1,2"} {
		f, err := envfile.Parse("f", []byte(text))
		if e, _ := f.Lookup("A"); err != nil || e.Value != want || f.Problems != nil {
			t.Errorf("%q: %+v, %v; want %q", text, f, err, want)
		}
	}
	got := [2]string{envfile.SetVariable("B=2\\", "A", "1 #"), envfile.RemoveVariable("B=2\\", "A")}
	if want := [2]string{"B=2\\\n\nA=\"1 #\"\n", "B=2\\\n"}; got != want {
		t.Errorf("after a last backslash, with A and without it: %q, want %q", got, want)
	}
}
