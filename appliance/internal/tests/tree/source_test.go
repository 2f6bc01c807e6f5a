package tree

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	module = "github.com/holdmail/holdmail"
	root   = "../../../.."
)

// sourceFile is a Go file.
type sourceFile struct {
	name, folder string // relative to the module's root
	pkg          string // pkg is the name of its package
	comment      string // comment is the package comment, if this file has it
	imports      []string
	renamed      []string // renamed has the imports that get a name other than _
}

// sourceFiles returns the Go files that are not tests.
func sourceFiles(t testing.TB) []sourceFile {
	t.Helper()
	return slices.DeleteFunc(goFiles(t), sourceFile.isTest)
}

func (f sourceFile) isTest() bool { return strings.HasSuffix(f.name, "_test.go") }

// goFiles returns the Go files of the module, with its tests.
func goFiles(t testing.TB) (found []sourceFile) {
	t.Helper()
	walk(t, ".go", func(name string) {
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.ImportsOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		s := sourceFile{name: name, folder: path.Dir(name), pkg: f.Name.Name, comment: f.Doc.Text()}
		for _, i := range f.Imports {
			imported := strings.Trim(i.Path.Value, `"`)
			s.imports = append(s.imports, imported)
			if i.Name != nil && i.Name.Name != "_" {
				s.renamed = append(s.renamed, imported)
			}
		}
		found = append(found, s)
	})
	return found
}

// walk calls visit with the name of every file of this module that has the extension. It omits the
// folders that the go command ignores, and node_modules.
func walk(t testing.TB, extension string, visit func(name string)) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		base := path.Base(name)
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (strings.ContainsAny(base[:1], "._") || base == "testdata" || base == "node_modules"):
			return fs.SkipDir
		case !entry.IsDir() && path.Ext(name) == extension:
			visit(name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
