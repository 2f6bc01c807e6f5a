package tree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"testing"
)

// mayBypassTheOverlay returns, for each function of storage/bolt that begins a transaction without the overlay, how it
// does that and why it may.
func mayBypassTheOverlay() map[string]string {
	return map[string]string{
		"step: c.to.Begin":                  "it writes a copy",
		"copyLast: c.to.Begin":              "it writes a copy",
		"fill: layered.Update":              "it writes a copy",
		"createTrees: layered.Update":       "it writes a copy",
		"initialize: layered.Update":        "it writes a new file",
		"copyHead: updateHead":              "it writes a new file",
		"updateHead: layered.Update":        "its callers are in this list",
		"readRedo: layered.View":            "it builds the overlay",
		"countFreedPages: w.store.db.Begin": "it rolls back at once",
		"isVisible: layered.View":           "it reads only the number of the commit",
		"setCommitted: layered.View":        "it reads only the number of the commit",
	}
}

var (
	// beginsTransaction matches the functions that may begin a transaction of bbolt.
	beginsTransaction = regexp.MustCompile(`\.(Begin|View|Update|Batch)$|^updateHead$`)
	// beginsNoBypass matches the functions among them that do something else, or take the overlay.
	beginsNoBypass = regexp.MustCompile(`\.(Watch|deliveries)\.Begin$|\.durable\.View$|^crc32\.Update$|^layered\.(Begin|View)$`)
)

// Such a transaction would miss the changes in the redo log, or commit without them.
func TestNoTransactionOfTheStoreBypassesTheOverlay(t *testing.T) {
	unused := mayBypassTheOverlay()
	for _, f := range sourceFiles(t) {
		if f.folder != "storage/bolt" {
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
				place := name + ": " + bypass
				delete(unused, place)
				if mayBypassTheOverlay()[place] == "" {
					t.Errorf("%s in %s calls %s without the overlay: use Store.view, Store.update or a task", name, f.name, bypass)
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
