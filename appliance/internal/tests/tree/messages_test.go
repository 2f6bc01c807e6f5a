package tree

import (
	"regexp"
	"strings"
	"testing"
)

// quotedMessage is the first cell of a row. It begins with a message of the program.
var quotedMessage = regexp.MustCompile("(?m)^\\| `([^`]+)`")

// A message that docs/troubleshooting.md explains occurs in the source code, so that people who
// search for it find it. Three dots stand for the parts that differ.
func TestTroubleshootingQuotesMessagesOfTheProgram(t *testing.T) {
	var source strings.Builder
	walk(t, ".go", func(name string) {
		if !strings.HasSuffix(name, "_test.go") {
			source.WriteString(read(t, name))
		}
	})
	quoted := quotedMessage.FindAllStringSubmatch(read(t, "docs/troubleshooting.md"), -1)
	if len(quoted) == 0 {
		t.Error("docs/troubleshooting.md quotes no messages")
	}
	for _, message := range quoted {
		for part := range strings.SplitSeq(message[1], "...") {
			if !strings.Contains(source.String(), strings.TrimSpace(part)) {
				t.Errorf("docs/troubleshooting.md explains %q, which the program does not print", message[1])
			}
		}
	}
}
