package tree

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

// headersThatClientsRead returns the names of the headers that the clients' code reads, each with a file that does.
func headersThatClientsRead(t *testing.T) map[string]string {
	t.Helper()
	read := regexp.MustCompile(`\b(?:(?:[hH]eader|h)\.(?:Get|Values)\(|Header\[)(?:\w+\.)?("[\w-]+"|[A-Za-z]\w*)[)\]]`)
	constant := regexp.MustCompile(`(\w+) += ("[\w-]+")`)
	notFromRelay := []string{
		"appliance/internal/monitor/control", "appliance/webhook/pull/program", "appliance/internal/hooks/target", "appliance/internal/network/source",
		"appliance/internal/hooks/signature", "appliance/internal/network/localpage", "appliance/internal/wallet/inboxcmd",
	}
	used, files, values := clientPackages(t), map[string]string{}, map[string]string{}
	for _, f := range sourceFiles(t) {
		if used[f.folder] == nil || slices.Contains(notFromRelay, f.folder) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, f.name))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range read.FindAllStringSubmatch(string(text), -1) {
			files[m[1]] = f.name
		}
		for _, m := range constant.FindAllStringSubmatch(string(text), -1) {
			values[m[1]] = m[2]
		}
	}
	names := map[string]string{}
	for name, file := range files {
		if value, ok := values[name]; ok {
			name = value
		}
		names[strings.Trim(name, `"`)] = file
	}
	return names
}

func TestAPageCanReadTheHeadersThatTheClientsRead(t *testing.T) {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Origin", "https://wallet.example")
	api.CORS(http.NotFoundHandler()).ServeHTTP(w, r)
	exposed := strings.Split(w.Header().Get("Access-Control-Expose-Headers"), ", ")

	read := headersThatClientsRead(t)
	read["Holdmail-Receipt"] = "the script of the form"
	delete(read, "Content-Type")                  // a page can always read it
	delete(read, "Holdmail-Name")                 // a relay that sends it refuses pages from the Internet
	delete(read, "Content-Encoding")              // a browser decodes the body itself
	delete(read, "Access-Control-Expose-Headers") // doctor knows a relay by the list itself, which no wallet needs
	if got := slices.Sorted(maps.Keys(read)); !slices.Equal(got, exposed) {
		t.Errorf("api.CORS exposes %q, want those that the clients read: %v", exposed, read)
	}
}
