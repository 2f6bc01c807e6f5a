//go:build unix

package cli

import "testing"

func TestThePathOfTheProgramCanBePasted(t *testing.T) {
	for path, want := range map[string]string{
		`/opt/holdmail`:           `/opt/holdmail`,
		`/Users/Ann Lee/holdmail`: `'/Users/Ann Lee/holdmail'`,
	} {
		if got := commandFor(path); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
