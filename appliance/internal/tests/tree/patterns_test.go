package tree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
)

// A mistake in a lazy pattern shows only at its first use.
func TestLazyPatternsCompile(t *testing.T) {
	found := 0
	for _, f := range sourceFiles(t) {
		if f.folder != "storage/redis" && !slices.ContainsFunc(f.imports, func(p string) bool { return path.Base(p) == "lazy" }) {
			continue
		}
		syntax, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, f.name), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(syntax) {
			if call, ok := node.(*ast.CallExpr); ok && slices.Contains([]string{"lazy.Regexp", "pattern"}, types.ExprString(call.Fun)) {
				found++
				if _, err := regexp.Compile(literals(call.Args[0])); err != nil {
					t.Errorf("%s: %v", f.name, err)
				}
			}
		}
	}
	if found == 0 {
		t.Error("found no call of lazy.Regexp")
	}
}

// literals joins the string literals of an expression. It omits named constants.
func literals(e ast.Expr) (joined string) {
	for node := range ast.Preorder(e) {
		if literal, ok := node.(*ast.BasicLit); ok {
			text, _ := strconv.Unquote(literal.Value) // the parser has checked it
			joined += text
		}
	}
	return joined
}
