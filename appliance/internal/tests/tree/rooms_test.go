package tree

import (
	"errors"
	"fmt"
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
	module   = "github.com/holdmail/holdmail"
	root     = "../../../.."
	commands = "appliance/internal/"
)

// A part is a group of packages. They may import each other, and the packages of the parts in mayImport.
type part struct {
	name      string
	packages  string // packages has folders. "a/..." is a with all below it, and the longest match decides.
	mayImport string
}

// parts are the parts that docs/dev/architecture.md shows. A new package belongs to the part of the folder above it,
// if that is listed with "/...". Any other package is a foundation.
var parts = []part{{
	name:      "commands",
	packages:  "cmd/... packaging/...",
	mayImport: "client-commands assembly apis subjects engines clients settings storage foundations",
}, {
	name:      "client-commands",
	packages:  below(commands, "walletcmd/... homecmd/... shared/..."),
	mayImport: "clients settings storage foundations",
}, {
	name:      "assembly",
	packages:  "appliance appliance/internal/relay/...",
	mayImport: "apis subjects engines clients settings storage foundations",
}, {
	name:      "apis",
	packages:  below("appliance/", "api/... admission ingress/... internal/relay/onionprivacy internal/invitation internal/problems metrics page"),
	mayImport: "subjects clients storage foundations",
}, {
	name: "subjects",
	packages: below("appliance/", "mailbox/... auth owners request dispatch/... outbound services notify/subscription "+
		"webhook/queue openpayload/... internal/losses/... internal/receipts internal/relay/natloop internal/turnedaway"),
	mayImport: "storage foundations",
}, {
	name:      "clients",
	packages:  below("appliance/", "client/... webhook/pull/... webhook/pairing doctor/... control operator internal/watch/alert"),
	mayImport: "storage foundations",
}, {
	name:      "settings",
	packages:  "appliance/config/...",
	mayImport: "storage foundations",
}, {
	name:      "engines",
	packages:  "storage/bolt storage/redis/...",
	mayImport: "storage foundations",
}, {
	name:      "storage",
	packages:  "storage/...",
	mayImport: "foundations",
}, {
	name:     "foundations",
	packages: "... appliance/internal/network/idle appliance/internal/network/source storage/clock storage/filelock",
}}

// A ban refuses imports that the parts would allow. Its lists have folders, or names of parts. It does not apply
// if either package is in except.
type ban struct{ rule, from, imports, except string }

var bans = []ban{{
	rule:    "HTTP and its statuses belong to the APIs",
	from:    "subjects storage/... ratelimit/... appliance/status",
	imports: "net/http/...",
	except:  below("appliance/", "dispatch outbound request openpayload/live internal/losses"),
}, {
	rule:    "an API never sees a transaction",
	from:    "apis",
	imports: "storage/table storage/bolt/...",
}, {
	rule:    "storage knows neither DIDs nor webhooks nor the network, and takes only durable from below appliance",
	from:    "storage/...",
	imports: "appliance/...",
	except:  "storage/durable",
}, {
	rule:    "a format makes no connection",
	from:    "appliance/did appliance/policy/... appliance/internal/hooks/conch " + commands + "walletcmd/didcrypt",
	imports: "net/http/... appliance/outgoing appliance/internal/network/safehttp appliance/internal/network/resolve appliance/client",
}, {
	rule:    "an engine knows no other engine",
	from:    "engines",
	imports: "storage/bolt storage/redis",
}, {
	rule:    "the wallet knows no home computer",
	from:    commands + "walletcmd/...",
	imports: commands + "homecmd/...",
}, {
	rule:    "the inbox page is a front of the wallet, and has no rule that a command needs",
	from:    commands + "...",
	imports: commands + "walletcmd/inboxcmd",
}, {
	rule:    "what the commands share knows none of them",
	from:    commands + "shared/...",
	imports: below(commands, "walletcmd/... homecmd/..."),
}, {
	rule:    "a home computer knows no wallet",
	from:    commands + "homecmd/...",
	imports: commands + "walletcmd/...",
}}

// checkImport returns the rule that one package breaks if it imports another. A package of this module is named by its folder.
func checkImport(from, imported string) error {
	own, other := partOf(from), partOf(imported)
	if other.name != "" && other.name != own.name && !slices.Contains(strings.Fields(own.mayImport), other.name) {
		return fmt.Errorf("%s may not import %s, but only: %s", own.name, other.name, strings.TrimSpace(own.name+" "+own.mayImport))
	}
	if matches(commands+"walletcmd/...", from) && isFront(imported) {
		return errors.New("a front of the wallet has no rule that another part of the wallet needs")
	}
	for _, b := range bans {
		if isIn(from, b.from) && isIn(imported, b.imports) && !isIn(from, b.except) && !isIn(imported, b.except) {
			return errors.New(b.rule)
		}
	}
	return nil
}

// isFront reports whether a package is walletcmd, or a package with commands below it.
func isFront(folder string) bool {
	return matches(commands+"walletcmd/...", folder) && strings.HasSuffix(folder, "cmd")
}

// partOf returns the part of a package. For a package of the standard library's net, the part has no name.
func partOf(folder string) (found part) {
	if matches("net/...", folder) {
		return part{}
	}
	longest := -1
	for _, p := range parts {
		for pattern := range strings.FieldsSeq(p.packages) {
			if n := len(strings.TrimSuffix(pattern, "...")); matches(pattern, folder) && n > longest {
				found, longest = p, n
			}
		}
	}
	return found
}

// isIn reports whether a list names a package, or its part.
func isIn(folder, list string) bool {
	own := partOf(folder).name
	return slices.ContainsFunc(strings.Fields(list), func(entry string) bool { return entry == own || matches(entry, folder) })
}

func matches(pattern, folder string) bool {
	above, withAllBelow := strings.CutSuffix(pattern, "...")
	return pattern == folder || withAllBelow && strings.HasPrefix(folder+"/", above)
}

// below puts a prefix before each entry of a list.
func below(prefix, list string) string { return prefix + strings.ReplaceAll(list, " ", " "+prefix) }

func TestLayers(t *testing.T) {
	checked := map[[2]string]bool{}
	for _, f := range sourceFiles(t) {
		for _, imported := range f.imports {
			p, inModule := strings.CutPrefix(imported, module+"/")
			if !inModule && !matches("net/...", p) || checked[[2]string{f.folder, p}] {
				continue
			}
			checked[[2]string{f.folder, p}] = true
			if err := checkImport(f.folder, p); err != nil {
				t.Errorf("%s imports %s: %v\nIf one of the packages is new, see whether parts has it in the right part.", f.name, p, err)
			}
		}
	}
}

// Each row is a chain of imports, and the rule that its first wrong import breaks.
func TestWrongImportsAreRefused(t *testing.T) {
	const wallet, home = commands + "walletcmd", commands + "homecmd"
	for _, tt := range []struct{ chain, want string }{
		{"appliance/client appliance", "clients may not import assembly"},
		{"appliance/client/pickup appliance/internal/relay/mailbox", "clients may not import subjects"},
		{"appliance/webhook/pull appliance/internal/relay/hookqueue", "clients may not import subjects"},
		{"appliance/webhook/pairing appliance/internal/relay/api", "clients may not import apis"},
		{"appliance/webhook/pull/journal storage/bolt", "clients may not import engines"},
		{wallet + "/sendcmd storage/redis", "client-commands may not import engines"},
		{wallet + "/didcrypt appliance/internal/relay/mailbox", "client-commands may not import subjects"},
		{home + "/pullcmd appliance/internal/relay/engine", "client-commands may not import assembly"},
		{commands + "shared/cli " + commands + "admin/relaycli appliance", "client-commands may not import commands"},
		{"appliance/client appliance/internal/base/terminal storage/bolt", "foundations may not import engines"},
		{"appliance/client appliance/internal/new appliance/internal/relay/mailbox", "foundations may not import subjects"},
		{"appliance/webhook/pull/journal storage/bolt/boltfile storage/bolt", "storage may not import engines"},
		{wallet + " appliance/config storage/engineinfo storage/redis", "storage may not import engines"},
		{home + " appliance/internal/monitor/doctor appliance/internal/relay/report/problems", "clients may not import apis"},
		{"appliance " + wallet + "/didcrypt", "assembly may not import client-commands"},

		{"appliance/internal/relay/mailbox storage/bolt", "subjects may not import engines"},
		{"appliance/internal/relay/mailbox appliance/internal/relay/engine", "subjects may not import assembly"},
		{"appliance/internal/relay/mailbox appliance/internal/relay/api", "subjects may not import apis"},
		{"appliance/internal/relay/mailbox appliance/internal/relay/listen/connlimit", "subjects may not import apis"},
		{"appliance/internal/relay/mailbox net/http", "HTTP and its statuses"},
		{"appliance/internal/relay/hookqueue net/http/httputil", "HTTP and its statuses"},
		{"storage net/http", "HTTP and its statuses"},
		{"storage/bolt net/http", "HTTP and its statuses"},
		{"ratelimit net/http", "HTTP and its statuses"},
		{"appliance/internal/relay/api/didcomm storage/bolt", "apis may not import engines"},
		{"appliance/internal/relay/api/didcomm storage/table", "never sees a transaction"},
		{"appliance/internal/relay/api/hooks storage/bolt/boltfile", "never sees a transaction"},

		{"storage appliance/internal/relay/mailbox", "storage may not import subjects"},
		{"storage/bolt appliance/internal/relay/mailbox", "engines may not import subjects"},
		{"storage/redis appliance/did", "storage knows neither DIDs"},
		{"storage/redis storage/bolt", "no other engine"},
		{"appliance/status storage", "foundations may not import storage"},
		{"appliance/did appliance/outgoing", "a format makes no connection"},
		{wallet + "/inbox " + home + "/settings", "the wallet knows no home computer"},
		{wallet + "/inboxcmd " + wallet + "/sendcmd", "a front of the wallet"},
		{wallet + " " + wallet + "/readcmd", "a front of the wallet"},
		{wallet + "/fetchcmd " + wallet, "a front of the wallet"},
		{wallet + "/readcmd " + wallet + "/receiving " + wallet + "/policycmd", "a front of the wallet"},
		{commands + "shared/cli " + wallet + "/inbox", "what the commands share"},
		{home + " " + wallet + "/inbox", "a home computer knows no wallet"},

		{"appliance/internal/relay/dispatch appliance/config", "subjects may not import settings"},
		{"appliance/internal/relay/api/didcomm appliance/config", "apis may not import settings"},
		{"appliance/internal/monitor/doctor appliance/config", "clients may not import settings"},
		{"storage/bolt appliance/config", "engines may not import settings"},
		{"appliance/internal/relay/report/statuspage appliance/internal/relay/server/addresses appliance/config", "apis may not import assembly"},
	} {
		chain := strings.Fields(tt.chain)
		var err error
		for i := 1; i < len(chain) && err == nil; i++ {
			err = checkImport(chain[i-1], chain[i])
		}
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want an error with %q", strings.Join(chain, " imports "), err, tt.want)
		}
	}
}

// A check of each import therefore suffices for all chains of imports.
func TestNoPartReachesThroughAnotherWhatItMayNotImport(t *testing.T) {
	mayImport := map[string][]string{}
	for _, p := range parts {
		mayImport[p.name] = strings.Fields(p.mayImport)
	}
	for name, allowed := range mayImport {
		for _, through := range allowed {
			for _, reached := range mayImport[through] {
				if !slices.Contains(allowed, reached) {
					t.Errorf("%s may not import %s, but reaches it through %s", name, reached, through)
				}
			}
		}
	}
}

func TestTheRulesNameOnlyWhatExists(t *testing.T) {
	var lists []string
	for _, p := range parts {
		lists = append(lists, p.packages, p.mayImport)
	}
	for _, b := range bans {
		lists = append(lists, b.from, b.imports, b.except)
	}
	files := sourceFiles(t)
	for entry := range strings.FieldsSeq(strings.Join(lists, " ")) {
		isPart := slices.ContainsFunc(parts, func(p part) bool { return p.name == entry })
		if !isPart && !matches(entry, "net/http") && !slices.ContainsFunc(files, func(f sourceFile) bool { return matches(entry, f.folder) }) {
			t.Errorf("parts or bans names %s, which is neither a package nor a part", entry)
		}
	}
}

// oneFileOf stands before a package in which only one file may import a module.
const oneFileOf = "one file of "

// importers returns, for each module that the tree may import, the packages that may import it.
// An empty list allows all of them.
func importers() map[string][]string {
	return map[string][]string{
		"filippo.io/age":                            {"appliance/internal/operator/wholebackup"},
		"filippo.io/edwards25519":                   {"appliance/did", "appliance/internal/operator/recovery"},
		"github.com/alecthomas/kong":                {oneFileOf + "appliance/config", "cmd/holdmail", "appliance/internal/cli", "appliance/internal/home/homecmd", "appliance/internal/home/settings", "appliance/internal/operator/setupcmd", "appliance/internal/wallet/wallettest"},
		"github.com/boombuler/barcode":              {"appliance/internal/cli", "appliance/internal/relay/report/statuspage"},
		"github.com/coder/websocket":                {"appliance/internal/relay/openpayload/live"},
		"github.com/coreos/go-systemd/v22":          {"systemd"},
		"github.com/decred/dcrd/dcrec/secp256k1/v4": {"appliance/did", "appliance/internal/relay/auth", "appliance/client/identity", "appliance/internal/wallet/didcrypt"},
		"github.com/go-jose/go-jose/v4":             {"appliance/internal/wallet/didcrypt", "appliance/internal/wallet/wallettest"},
		"github.com/go-json-experiment/json":        {"appliance/client", "appliance/internal/relay/mailbox", "appliance/internal/relay/api", "appliance/internal/relay/api/didcomm", "appliance/internal/relay/api/hooks", "appliance/internal/relay/dispatch", "appliance/internal/relay/mailbox/parts", "appliance/webhook", "appliance/webhook/pull", "appliance/internal/hooks/eventfilter", "appliance/policy", "appliance/internal/relay/openpayload", "appliance/internal/relay/openpayload/directory", "appliance/internal/relay/api/payloads", "storage/redis", "appliance/internal/wallet/didcrypt", "appliance/internal/home/pagecmd"},
		"github.com/gomodule/redigo":                {"storage/redis", "storage/redis/redistest"},
		"github.com/google/uuid":                    {},
		"github.com/hanwen/go-fuse/v2":              {"appliance/internal/tests/e2e/internal/faultdisk"},
		"github.com/hashicorp/golang-lru/v2":        {"appliance/internal/network/resolve", "appliance/internal/relay/api/admission", "appliance/internal/relay/mailbox", "appliance/internal/relay/dispatch"},
		"github.com/julienschmidt/httprouter":       {oneFileOf + "appliance/internal/relay/api"},
		"github.com/moby/sys/mountinfo":             {"appliance/internal/base/mounts", "appliance/internal/cli/paths"},
		"github.com/mr-tron/base58":                 {"appliance/did"},
		"github.com/pires/go-proxyproto":            {oneFileOf + "appliance/internal/relay/listen"},
		"github.com/rs/cors":                        {oneFileOf + "appliance/internal/relay/api"},
		"go.etcd.io/bbolt":                          {"storage/bolt", "storage/bolt/boltfile", "storage/bolt/internal/diskspace", "storage/bolt/internal/guard", "appliance/webhook/pull/journal"},
		"golang.org/x/crypto":                       {"appliance/internal/relay/listen/certificate", "appliance/policy", "appliance/internal/wallet/didcrypt"},
		"golang.org/x/net":                          {"appliance/outgoing", "appliance/internal/base/lan", "appliance/internal/network/localserver"},
		"golang.org/x/sync":                         {},
		"golang.org/x/sys":                          {},
		"golang.org/x/term":                         {"appliance/internal/cli"},
		"golang.org/x/text":                         {"storage/durable", "appliance/internal/relay/api/payloads", "appliance/internal/hooks/conch", "appliance/internal/home/atlogin", "appliance/internal/cli/contacts", "appliance/internal/wallet/inboxcmd", "appliance/internal/wallet/letter"},
		"golang.org/x/time":                         {"ratelimit", "appliance/internal/network/resolve"},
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
			if strings.Contains(text, call) && !isIn(f.folder, "appliance/internal/relay/engine") {
				t.Errorf("%s calls%s): only appliance/internal/relay/engine opens an engine", f.name, call)
			}
		}
	}
}

// sourceFile is a Go file that is not a test.
type sourceFile struct {
	name, folder string // relative to the module's root
	pkg          string // pkg is the name of its package
	comment      string // comment is the package comment, if this file has it
	imports      []string
}

func sourceFiles(t testing.TB) (found []sourceFile) {
	t.Helper()
	walk(t, ".go", func(name string) {
		if strings.HasSuffix(name, "_test.go") {
			return
		}
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.ImportsOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		s := sourceFile{name: name, folder: path.Dir(name), pkg: f.Name.Name, comment: f.Doc.Text()}
		for _, i := range f.Imports {
			s.imports = append(s.imports, strings.Trim(i.Path.Value, `"`))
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
