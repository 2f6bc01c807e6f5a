package cli

import "testing"

func TestThePathOfTheProgramCanBePasted(t *testing.T) {
	for path, want := range map[string]string{
		`C:\bin\holdmail.exe`:     `C:\bin\holdmail.exe`,
		`C:\Ann Lee\holdmail.exe`: `& 'C:\Ann Lee\holdmail.exe'`,
	} {
		if got := commandFor(path); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
