package tree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"testing"
)

// mayBypassTheOverlay returns, for each function below storage/bolt that begins a transaction without the overlay, how it
// does that and why it may.
func mayBypassTheOverlay() map[string]string {
	return map[string]string{
		"file.step: c.to.Begin":                 "it writes a copy",
		"file.copyLast: c.to.Begin":             "it writes a copy",
		"file.fill: layered.Update":             "it writes a copy",
		"file.createTrees: layered.Update":      "it writes a copy",
		"file.initialize: layered.Update":       "it writes a new file",
		"file.readRedo: layered.View":           "it builds the overlay",
		"file.countFreedPages: w.file.db.Begin": "it rolls back at once",
		"file.isVisible: layered.View":          "it reads only the number of the commit",
		"file.setCommitted: layered.View":       "it reads only the number of the commit",
		"diskspace.Measure: db.View":            "it reads only the size",
	}
}

// belowTheOverlay are the packages from which a transaction with the overlay is made.
const belowTheOverlay = "storage/bolt/boltfile storage/bolt/internal/layered"

var (
	// beginsTransaction matches the functions that may begin a transaction of bbolt.
	beginsTransaction = regexp.MustCompile(`\.(Begin|View|Update|Batch)$`)
	// beginsNoBypass matches the functions among them that do something else, or take the overlay.
	beginsNoBypass = regexp.MustCompile(`\.(Watch|deliveries|tables)\.Begin$|(\.durable|\.file|\.live|^f)\.View$|(\.file|^f)\.Update$|^crc32\.Update$|^layered\.(Begin|View)$`)
)

// Such a transaction would miss the changes in the redo log, or commit without them.
func TestNoTransactionOfTheStoreBypassesTheOverlay(t *testing.T) {
	unused := mayBypassTheOverlay()
	for _, f := range sourceFiles(t) {
		if !isIn(f.folder, "storage/bolt/...") || isIn(f.folder, belowTheOverlay) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, f.name), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			name := "a variable"
			if function, ok := declaration.(*ast.FuncDecl); ok {
				name = function.Name.Name
			}
			for _, bypass := range bypassesIn(declaration) {
				place := path.Base(f.folder) + "." + name + ": " + bypass
				delete(unused, place)
				if mayBypassTheOverlay()[place] == "" {
					t.Errorf("%s in %s calls %s without the overlay: use File.View, File.Update or a task", name, f.name, bypass)
				}
			}
		}
	}
	for place := range unused {
		t.Errorf("mayBypassTheOverlay has %q, which is not in the code", place)
	}
}

// bypassesIn returns the functions with which a declaration begins a transaction that lacks the overlay.
func bypassesIn(declaration ast.Decl) (found []string) {
	for node := range ast.Preorder(declaration) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}
		name := types.ExprString(call.Fun)
		passesNil := len(call.Args) > 1 && types.ExprString(call.Args[1]) == "nil"
		isHarmless := beginsNoBypass.MatchString(name) && !passesNil
		if beginsTransaction.MatchString(name) && !isHarmless {
			found = append(found, name)
		}
	}
	return found
}
