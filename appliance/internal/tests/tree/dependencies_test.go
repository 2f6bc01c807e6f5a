package tree

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// oneFileOf stands before a package in which only one file may import a module.
const oneFileOf = "one file of "

// importers returns, for each module that the tree may import, the packages that may import it.
// An empty list allows all of them.
func importers() map[string][]string {
	return map[string][]string{
		"filippo.io/age":                            {"appliance/internal/operator/wholebackup"},
		"filippo.io/edwards25519":                   {"appliance/did", "appliance/internal/operator/recovery"},
		"github.com/alecthomas/kong":                {oneFileOf + "appliance/config", "appliance/command", "appliance/internal/cli", "appliance/internal/home/homecmd", "appliance/internal/home/settings", "appliance/internal/operator/setupcmd", "appliance/internal/wallet/wallettest"},
		"github.com/boombuler/barcode":              {"appliance/internal/cli", "appliance/internal/relay/report/statuspage"},
		"github.com/coder/websocket":                {"appliance/internal/relay/openpayload/live"},
		"github.com/coreos/go-systemd/v22":          {"systemd"},
		"github.com/decred/dcrd/dcrec/secp256k1/v4": {"appliance/did", "appliance/internal/relay/auth", "appliance/client/identity", "appliance/internal/wallet/didcrypt"},
		"github.com/go-jose/go-jose/v4":             {"appliance/webhook/pull/internal/keyring", "appliance/internal/wallet/didcrypt", "appliance/internal/wallet/wallettest"},
		"github.com/gomodule/redigo":                {"storage/redis", "storage/redis/redistest"},
		"github.com/hanwen/go-fuse/v2":              {"appliance/internal/tests/e2e/internal/faultdisk"},
		"github.com/hashicorp/golang-lru/v2":        {"appliance/internal/network/resolve", "appliance/internal/relay/api/admission", "appliance/internal/relay/mailbox", "appliance/internal/relay/dispatch"},
		"github.com/julienschmidt/httprouter":       {oneFileOf + "appliance/internal/relay/api"},
		"github.com/moby/sys/mountinfo":             {"appliance/internal/base/mounts"},
		"github.com/mr-tron/base58":                 {"appliance/did"},
		"github.com/pires/go-proxyproto":            {oneFileOf + "appliance/internal/relay/listen"},
		"github.com/rs/cors":                        {oneFileOf + "appliance/internal/relay/api"},
		"github.com/segmentio/asm":                  {"appliance/internal/network/unbase64", "appliance/internal/relay/api/hooks", "appliance/internal/wallet/didcrypt"},
		"go.etcd.io/bbolt":                          {"storage/bolt/boltfile", "storage/bolt/internal/diskspace", "storage/bolt/internal/file", "storage/bolt/internal/guard", "storage/bolt/internal/layered", "appliance/webhook/pull/journal"},
		"golang.org/x/crypto":                       {"appliance/internal/relay/listen/certificate", "appliance/policy", "appliance/internal/wallet/didcrypt"},
		"golang.org/x/net":                          {"appliance/outgoing", "appliance/internal/base/lan", "appliance/internal/network/localserver"},
		"golang.org/x/sync":                         {},
		"golang.org/x/sys":                          {},
		"golang.org/x/term":                         {"appliance/internal/cli"},
		"golang.org/x/text":                         {"storage/durable", "appliance/internal/relay/api/payloads", "appliance/internal/hooks/conch", "appliance/internal/home/atlogin", "appliance/internal/cli/contacts", "appliance/internal/wallet/folder", "appliance/internal/wallet/inboxcmd", "appliance/internal/wallet/opening"},
		"golang.org/x/time":                         {"ratelimit", "appliance/internal/network/resolve", "appliance/internal/wallet/receiving"},
		"pgregory.net/rapid":                        {"storage/storagetest"},
	}
}

func TestDependenciesHaveOneHome(t *testing.T) {
	firstFile := map[[2]string]string{} // The keys are a module and a folder.
	for _, f := range sourceFiles(t) {
		for _, imported := range f.imports {
			if first, _, _ := strings.Cut(imported, "/"); !strings.Contains(first, ".") || strings.HasPrefix(imported, module+"/") {
				continue // the standard library, or this module
			}
			m, places := home(imported)
			switch {
			case m == "":
				t.Errorf("%s imports %s: decide where that may be imported, and add it to importers()", f.name, imported)
			case slices.Contains(places, oneFileOf+f.folder):
				key := [2]string{m, f.folder}
				if first := firstFile[key]; first != "" && first != f.name {
					t.Errorf("%s and %s import %s, which only one file of their package may import", first, f.name, m)
				}
				firstFile[key] = f.name
			case len(places) > 0 && !slices.Contains(places, f.folder):
				t.Errorf("%s imports %s, which only %s may import: the rest of the tree must not depend on it", f.name, imported, strings.Join(places, ", "))
			}
		}
	}
}

// home returns the module of an imported package, and the places that may import it.
func home(imported string) (module string, places []string) {
	for m, places := range importers() {
		if imported == m || strings.HasPrefix(imported, m+"/") {
			return m, places
		}
	}
	return "", nil
}

func TestOnlyFilelockLocksFiles(t *testing.T) {
	for _, f := range sourceFiles(t) {
		text, err := os.ReadFile(filepath.Join(root, f.name))
		if err != nil {
			t.Fatal(err)
		}
		if f.folder != "storage/filelock" && strings.Contains(string(text), ".Flock(") {
			t.Errorf("%s calls Flock: use storage/filelock", f.name)
		}
	}
}

func TestOnlyPackageEngineOpensAnEngine(t *testing.T) {
	for _, f := range sourceFiles(t) {
		text := read(t, f.name)
		for _, call := range []string{" bolt.Open(", " bolt.OpenMemory(", " redis.Open("} {
			if strings.Contains(text, call) && f.folder != "appliance/internal/relay/engine" {
				t.Errorf("%s calls%s): only appliance/internal/relay/engine opens an engine", f.name, call)
			}
		}
	}
}
