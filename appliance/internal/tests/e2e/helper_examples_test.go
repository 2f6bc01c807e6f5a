package e2e

import (
	"os"
	"strings"
	"testing"
)

// examples returns the examples in a section or subsection of a page of docs, without their indentation.
func examples(t testing.TB, name, section string) string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	_, text, ok := strings.Cut(string(page), "\n## "+section+"\n")
	if !ok {
		_, text, ok = strings.Cut(string(page), "\n### "+section+"\n")
		text, _, _ = strings.Cut(text, "\n### ")
	}
	if !ok {
		t.Fatalf("docs/%s has no section %q", name, section)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	var found strings.Builder
	for line := range strings.Lines(text) {
		if code, ok := strings.CutPrefix(line, "    "); ok {
			found.WriteString(code)
		}
	}
	return found.String()
}
