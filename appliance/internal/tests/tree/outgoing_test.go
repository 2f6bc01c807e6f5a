package tree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mayConnect returns the packages and functions that make connections or lookups, each with its reason.
func mayConnect() map[string]string {
	return map[string]string{
		"appliance/outgoing":                              "the way out",
		"appliance/internal/base/lan":                     "its part that finds neighbours",
		"appliance/internal/operator/torhost.unreachable": "it asks for a route, and sends nothing",
		"storage/redis.dialURL":                           "Redis is called directly",
		"appliance/internal/tests/porttest":               "for tests",
		"storage/redis/redistest":                         "for tests",
		"appliance/internal/tests/proxytest":              "for tests",
		"appliance/internal/wallet/wallettest":            "for tests",
	}
}

var (
	// connects matches the names of other packages that make a connection or a lookup.
	connects = regexp.MustCompile(`^(net\.(Lookup|Resolve)\w+|net\.DefaultResolver|http\.(Get|Head|Post|PostForm|Default(Client|Transport))|` +
		`httputil\.NewSingleHostReverseProxy|proxy\.\w+|(net|tls|lan|redis|websocket)\.Dial\w*)$`)
	// changesTheWay matches the fields of a transport that decide where its connections lead.
	changesTheWay = regexp.MustCompile(`^Dial(TLS)?(Context)?$`)
)

func TestOnlyOutgoingMakesConnections(t *testing.T) {
	unused := mayConnect()
	for _, f := range sourceFiles(t) {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, f.name), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range file.Decls {
			found := connectionsIn(declaration, f.imports)
			if len(found) == 0 {
				continue
			}
			place := f.folder
			if function, ok := declaration.(*ast.FuncDecl); ok && mayConnect()[place] == "" {
				place += "." + function.Name.Name
			}
			delete(unused, place)
			if mayConnect()[place] == "" {
				t.Errorf("%s in %s uses %s: take it from appliance/outgoing, which knows when a call must go through Tor",
					place, path.Base(f.name), strings.Join(found, ", "))
			}
		}
	}
	for place := range unused {
		t.Errorf("%s makes no connection: remove it from mayConnect", place)
	}
}

func TestConnectionsAreFound(t *testing.T) {
	for code, want := range map[string]bool{
		`net.Dial("unix", path)`:              false,
		`_ = &http.Client{Transport: t}`:      false,
		`var t *http.Transport`:               false,
		`net.Dial("tcp", address)`:            true,
		`net.LookupTXT(name)`:                 true,
		`http.Get(url)`:                       true,
		`var d net.Dialer`:                    true,
		`_ = new(net.Resolver)`:               true,
		`_ = new(http.Transport)`:             true,
		`_ = &http.Transport{}`:               true,
		`_ = &http.Client{Timeout: 1}`:        true,
		`_ = c.Transport.(*http.Transport)`:   true,
		`t.DialContext = dial`:                true,
		`_ = httputil.ReverseProxy{}`:         true,
		`tls.Dial("tcp", address, nil)`:       true,
		`_ = http.DefaultTransport.RoundTrip`: true,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+code+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if found := connectionsIn(file, []string{"net", "net/http", "crypto/tls"}); len(found) > 0 != want {
			t.Errorf("in %s: found %q, want a connection: %v", code, found, want)
		}
	}
}

// connectionsIn returns what code uses to make connections, apart from those to Unix sockets.
func connectionsIn(code ast.Node, imports []string) (found []string) {
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			from, _, _ := strings.Cut(nameOf(n), ".")
			if connects.MatchString(nameOf(n)) && slices.ContainsFunc(imports, func(i string) bool { return path.Base(i) == from }) {
				found = append(found, nameOf(n))
			}
		case *ast.CallExpr:
			if len(n.Args) > 0 && strings.HasPrefix(nameOf(n.Fun), "net.Dial") && nameOf(n.Args[0]) == `"unix"` {
				return false
			}
			if nameOf(n.Fun) == "new" && slices.Contains([]string{"http.Transport", "http.Client"}, nameOf(n.Args[0])) {
				found = append(found, "a new "+nameOf(n.Args[0]))
			}
		case *ast.CompositeLit:
			usesDefault := slices.Contains([]string{"http.Client", "httputil.ReverseProxy"}, nameOf(n.Type)) && !hasField(n, "Transport")
			if usesDefault || nameOf(n.Type) == "http.Transport" {
				found = append(found, "a new "+nameOf(n.Type))
			}
		case *ast.TypeAssertExpr:
			if nameOf(n.Type) == "http.Transport" {
				found = append(found, "another package's transport")
			}
		case *ast.AssignStmt:
			if field, ok := n.Lhs[0].(*ast.SelectorExpr); ok && changesTheWay.MatchString(field.Sel.Name) && nameOf(n.Rhs[0]) != nameOf(field.X)+".DialContext" {
				found = append(found, "a transport's "+field.Sel.Name)
			}
		}
		return true
	})
	return found
}

// nameOf returns the text of a name or a literal, without stars.
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.BasicLit:
		return e.Value
	case *ast.StarExpr:
		return nameOf(e.X)
	case *ast.SelectorExpr:
		return nameOf(e.X) + "." + e.Sel.Name
	}
	return ""
}

func hasField(literal *ast.CompositeLit, name string) bool {
	return slices.ContainsFunc(literal.Elts, func(e ast.Expr) bool {
		field, ok := e.(*ast.KeyValueExpr)
		return ok && nameOf(field.Key) == name
	})
}
