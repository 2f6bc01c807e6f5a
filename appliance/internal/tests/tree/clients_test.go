package tree

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// clientPackages returns the packages that the clients import on any system, each with one chain of imports that leads to it.
func clientPackages(t *testing.T) map[string][]string {
	t.Helper()
	imports := map[string][]string{}
	for _, f := range sourceFiles(t) {
		for _, imported := range f.imports {
			if p, inModule := strings.CutPrefix(imported, module+"/"); inModule {
				imports[f.folder] = append(imports[f.folder], p)
			}
		}
	}
	chains := map[string][]string{}
	var visit func(p string, from []string)
	visit = func(p string, from []string) {
		if chains[p] != nil {
			return
		}
		chains[p] = append(slices.Clone(from), p)
		for _, imported := range imports[p] {
			visit(imported, chains[p])
		}
	}
	for p := range imports {
		if isIn(p, "~/wallet/... ~/home/... ~/cli/... appliance/client/... appliance/webhook/...") {
			visit(p, nil)
		}
	}
	if chains["appliance/config"] == nil {
		t.Fatalf("the clients import only %d packages, without config: has the tree moved?", len(chains))
	}
	return chains
}

// The clients run on systems for which the relay does not compile, and Linux has the same border.
func TestClientsImportNoPartOfTheRelay(t *testing.T) {
	for p, chain := range clientPackages(t) {
		if isIn(p, "~/relay/... "+engines) {
			t.Errorf("a client imports the relay: %s", strings.Join(chain, " imports "))
		}
	}
}

// On Windows these constants compile, and match no error.
func TestClientsAskForAKindOfErrorAndNotForItsNumber(t *testing.T) {
	number := regexp.MustCompile(`syscall\.E(CONNREFUSED|CONNRESET|NETUNREACH|NOSPC|DQUOT)\b`)
	forOneSystem := regexp.MustCompile(`_(linux|darwin|windows|unix|other)\.go$`)
	used := clientPackages(t)
	for _, f := range sourceFiles(t) {
		if used[f.folder] == nil || forOneSystem.MatchString(f.name) || f.folder == "appliance/internal/network/unixsocket" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, f.name))
		if err != nil {
			t.Fatal(err)
		}
		if found := number.Find(text); found != nil {
			t.Errorf("%s names %s: use durable.IsFull, or neterr.IsRefused, IsReset or IsOffline", f.name, found)
		}
	}
}
