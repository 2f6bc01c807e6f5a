package cli

import (
	"fmt"
	"os"
)

// GuidedVariable is set for the commands that the guided set-up runs at a terminal. It is not a setting, and the
// underscore keeps it from being reported as a misspelt one.
const GuidedVariable = "_HOLDMAIL_GUIDED"

// IsGuided reports whether this command is a step of the guided set-up. A step does the same work, and prints less about
// what has gone well. It must still print each failure, warning, hint and secret.
func IsGuided() bool { return os.Getenv(GuidedVariable) != "" }

// PrintDetail prints a line that the guided set-up leaves out.
func PrintDetail(line string) {
	if !IsGuided() {
		fmt.Println(line)
	}
}
