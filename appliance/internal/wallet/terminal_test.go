package wallet

import "testing"

func TestWhichPipesAreTerminals(t *testing.T) {
	for name, want := range map[string]bool{
		`\msys-1888ae32e00d56aa-pty0-to-master`:      true,
		`\msys-1888ae32e00d56aa-pty12-to-master-nat`: true,
		`\cygwin-e022582115c10879-pty4-to-master`:    true,
		`\msys-1888ae32e00d56aa-1234-pipe-nt-0x1`:    false,
		`\Win32Pipes.0000000000001a2c.00000002`:      false,
		``:                                           false,
	} {
		if got := isPseudoTerminal(name); got != want {
			t.Errorf("isPseudoTerminal(%q) = %t, want %t", name, got, want)
		}
	}
}
