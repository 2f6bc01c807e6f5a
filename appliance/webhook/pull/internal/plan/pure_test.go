package plan

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// impurities returns what gives a source file a clock, a goroutine, a log or a journal.
func impurities(t *testing.T, name string, source any) (found []string) {
	t.Helper()
	const own = "github.com/holdmail/holdmail/appliance/"
	imports := []string{
		"cmp", "crypto/sha256", "errors", "fmt", "iter", "maps", "math", "slices", "strings", "time", own + "internal/hooks/doubt",
		own + "webhook", own + "webhook/pull/internal/identity", own + "webhook/pull/internal/retry", own + "webhook/pull/journal",
	}
	names := map[string][]string{ // all that may be used of these packages
		"time": strings.Fields("Time Duration Millisecond Second Minute Hour"),
		"fmt":  strings.Fields("Sprint Sprintf Errorf"),
		"journal": strings.Fields(`Entry Target Cut State MaxDigests RecordBytes
			Waiting Accepted Refused SetAside Repeat Skipped Superseded Dropped`),
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ImportSpec:
			if imported := strings.Trim(n.Path.Value, `"`); n.Name != nil || !slices.Contains(imports, imported) {
				found = append(found, "import "+path.Base(imported))
			}
		case *ast.GoStmt, *ast.ChanType, *ast.SelectStmt:
			found = append(found, "goroutines")
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && names[x.Name] != nil && !slices.Contains(names[x.Name], n.Sel.Name) {
				found = append(found, x.Name+"."+n.Sel.Name)
			}
		}
		return true
	})
	return found
}

func TestThePlanHasNoClockGoroutineLogOrJournal(t *testing.T) {
	for _, pattern := range []string{"*.go", "../retry/*.go"} {
		files, _ := filepath.Glob(pattern)
		if len(files) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, name := range files {
			if found := impurities(t, name, nil); len(found) > 0 && !strings.HasSuffix(name, "_test.go") {
				t.Errorf("%s has %q", name, found)
			}
		}
	}
}

func TestImpuritiesAreFound(t *testing.T) {
	const source = `package plan; import ("log/slog"; clock "time"); func f(*journal.Journal) { go time.Now(); fmt.Println() }`
	want := []string{"import slog", "import time", "journal.Journal", "goroutines", "time.Now", "fmt.Println"}
	if got := impurities(t, "x.go", source); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}
