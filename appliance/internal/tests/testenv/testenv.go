// Package testenv keeps the variables of whoever runs the tests from changing their results.
//
// It does not know what the variables mean.
package testenv

import (
	"os"
	"strings"
	"testing"
)

// Clear removes the program's settings from the environment. Those that begin with HOLDMAIL_E2E_ are for the tests, and stay.
func Clear() {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		prefix, _, _ := strings.Cut(name, "_")
		isSetting := prefix == "HOLDMAIL" || prefix == "ARCHON" || prefix == "CONCH"
		if isSetting && !strings.HasPrefix(name, "HOLDMAIL_E2E_") {
			os.Unsetenv(name)
		}
	}
}

// Main runs the tests of a package after [Clear]. Call it from TestMain.
func Main(m *testing.M) {
	Clear()
	m.Run()
}
