package tree

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
)

// A room is a group of packages, which may import each other and the packages of the rooms in mayImport.
type room struct {
	name      string
	floor     int
	packages  string // the first is the one whose comment opens the room
	mayImport string
}

// rooms are those of docs/dev/architecture.md. In all lists of packages, "~/" stands for "appliance/internal/", and "a/..."
// for a with all below it.
var rooms = []room{
	{"cmd", 9, "cmd/holdmail", "command"},
	{"command", 8, "appliance/command", "operator wallet home cli config status outgoing did base"},
	{"operator", 7, "~/operator/...", "wallet home cli relay config monitor client pull network status outgoing storage did base systemd"},
	{"appliance", 6, "appliance", "relay config"},
	{"wallet", 6, "~/wallet/...", "cli config client network status outgoing policy storage did base"},
	{"home", 6, "~/home/...", "cli config monitor pull hooks network status outgoing storage webhook base systemd"},
	{"cli", 5, "~/cli/...", "config monitor client network status outgoing policy storage did base"},
	{"relay", 5, "~/relay/...", "config monitor pull hooks network status outgoing policy storage did webhook base ratelimit systemd"},
	{"config", 4, "appliance/config ~/settings/...", "pull hooks network status storage did base ratelimit"},
	{"monitor", 4, "~/monitor/...", "pull hooks network status outgoing storage webhook base"},
	{"client", 3, "appliance/client/...", "network status outgoing policy storage did base"},
	{"pull", 3, "appliance/webhook/pull/... appliance/webhook/pairing appliance/webhook/seal", "hooks network status outgoing storage webhook base"},
	{"hooks", 2, "~/hooks/...", "storage webhook base"},
	{"network", 2, "~/network/...", "outgoing storage did base"},
	{"status", 2, "appliance/status", "outgoing storage base"},
	{"outgoing", 1, "appliance/outgoing", "base"},
	{"policy", 1, "appliance/policy", "did base"},
	{"storage", 1, "storage/...", "ratelimit"},
	{"did", 0, "appliance/did", ""},
	{"webhook", 0, "appliance/webhook", ""},
	{"base", 0, "~/base/...", ""},
	{"ratelimit", 0, "ratelimit/...", ""},
	{"systemd", 0, "systemd", ""},
}

// forTests has the packages that are in no room. They may import anything, and only tests import them.
const forTests = "~/tests/... packaging/..."

// relayLayers has the folders of the room relay. Each imports only those of later lines.
var relayLayers = []string{
	"server",
	"engine report",
	"api",
	"openpayload",
	"dispatch",
	"deliver losses",
	"listen mailbox",
	"request auth owners subscription hookqueue receipts readers",
	"traffic",
}

// A ban refuses imports that the rooms would allow. It does not apply if either package is in except.
type ban struct{ rule, from, imports, except string }

const (
	engines  = "storage/bolt storage/redis/..."
	assembly = "~/relay/server/... ~/relay/engine ~/relay/listen/httpsconfig" // builds the relay from its settings
	apis     = "~/relay/api/... ~/relay/listen/... ~/relay/report/..."

	// relayMonitor has the packages of the room monitor that the relay is built with.
	relayMonitor = "~/monitor/alert ~/monitor/backupstate ~/monitor/control ~/monitor/dismissals " +
		"~/monitor/doctor ~/monitor/notify ~/monitor/problemkind ~/monitor/push ~/monitor/relaydoctor"
)

var bans = []ban{{
	rule:    "only the relay's assembly and the operator import an engine",
	from:    "...",
	imports: engines,
	except:  assembly + " ~/operator/... storage/redis/redistest",
}, {
	rule:    "the store's format, its file and its salvage are below the tables, and only the tables join them",
	from:    "storage/bolt/...",
	imports: "storage/bolt/internal/file storage/bolt/internal/salvage",
	except:  "storage/bolt",
}, {
	rule:    "only the assembly knows the settings, and passes options to the rest of the relay",
	from:    "~/relay/...",
	imports: "appliance/config ~/settings/...",
	except:  assembly,
}, {
	rule:    "HTTP and its statuses belong to the APIs",
	from:    "~/relay/... storage/... ratelimit/... appliance/status",
	imports: "net/http/...",
	except:  assembly + " " + apis + " ~/relay/dispatch ~/relay/deliver ~/relay/request ~/relay/openpayload/live ~/relay/losses",
}, {
	rule:    "what handles mail knows neither the home computer nor the checks of an operator",
	from:    "~/relay/...",
	imports: "appliance/webhook/pull/... appliance/webhook/pairing ~/hooks/keyfile ~/monitor/...",
	except:  assembly + " " + apis,
}, {
	rule:    "the relay and its doctor know neither pull nor its journal",
	from:    "appliance ~/relay/... " + relayMonitor,
	imports: "appliance/webhook/pull/... ~/monitor/homedoctor ~/monitor/history",
}, {
	rule:    "an API never sees a transaction",
	from:    apis,
	imports: "storage/table storage/bolt/...",
}, {
	rule:    "the settings need only the setup code of a home computer",
	from:    "appliance/config ~/settings/...",
	imports: "appliance/webhook/pull/... appliance/webhook/pairing ~/hooks/keyfile",
}, {
	rule:    "a format makes no connection",
	from:    "appliance/did appliance/policy ~/wallet/simple ~/hooks/conch ~/wallet/didcrypt",
	imports: "net/http/... appliance/outgoing ~/network/safehttp ~/network/resolve appliance/client",
}, {
	rule:    "the inbox page is a front of the wallet, and has no rule that a command needs",
	from:    "appliance/...",
	imports: "~/wallet/inboxcmd",
	except:  "appliance/command",
}}

// checkImport returns the rule that one package breaks if it imports another. A package of this module is named by its folder.
func checkImport(from, imported string) error {
	if isIn(from, forTests) {
		return nil
	}
	if isIn(imported, forTests) {
		if isHelper := strings.HasSuffix(from, "test"); isHelper {
			return nil
		}
		return errors.New("only tests and their helpers import it")
	}
	if !matches("net/...", imported) {
		if err := checkRooms(from, imported); err != nil {
			return err
		}
	}
	if matches("~/wallet/...", from) && isFront(imported) {
		return errors.New("a front of the wallet has no rule that another part of the wallet needs")
	}
	for _, b := range bans {
		if isIn(from, b.from) && isIn(imported, b.imports) && !isIn(from, b.except) && !isIn(imported, b.except) {
			return errors.New(b.rule)
		}
	}
	return nil
}

func checkRooms(from, imported string) error {
	own, other := roomOf(from), roomOf(imported)
	switch {
	case own.name == "" || other.name == "":
		return errors.New("one of them is in no room")
	case own != other && !slices.Contains(strings.Fields(own.mayImport), other.name):
		return fmt.Errorf("%s may not import %s", own.name, other.name)
	case own != other || own.name != "relay":
		return nil
	}
	ownFolder, ownLayer := layerOf(from)
	otherFolder, otherLayer := layerOf(imported)
	if ownLayer < 0 || otherLayer < 0 {
		return errors.New("one of them is in no line of relayLayers")
	}
	if ownFolder != otherFolder && otherLayer <= ownLayer {
		return fmt.Errorf("%s is not below %s in the relay", otherFolder, ownFolder)
	}
	return nil
}

// layerOf returns the folder of the room relay that has a package, and its line in relayLayers, or -1.
func layerOf(p string) (folder string, layer int) {
	folder, _, _ = strings.Cut(strings.TrimPrefix(p, expand("~/relay/")), "/")
	return folder, slices.IndexFunc(relayLayers, func(line string) bool { return slices.Contains(strings.Fields(line), folder) })
}

// isFront reports whether a package has commands of the wallet.
func isFront(folder string) bool {
	return matches("~/wallet/...", folder) && strings.HasSuffix(folder, "cmd")
}

// roomOf returns the room of a package, or one without a name.
func roomOf(folder string) (found room) {
	for _, r := range rooms {
		if isIn(folder, r.packages) {
			found = r
		}
	}
	return found
}

// opener returns the package whose comment describes the room.
func (r room) opener() string {
	return expand(strings.TrimSuffix(strings.Fields(r.packages)[0], "/..."))
}

// isIn reports whether a list names a package.
func isIn(folder, list string) bool {
	return slices.ContainsFunc(strings.Fields(list), func(pattern string) bool { return matches(pattern, folder) })
}

func matches(pattern, folder string) bool {
	above, withAllBelow := strings.CutSuffix(expand(pattern), "...")
	if withAllBelow {
		return strings.HasPrefix(folder+"/", above)
	}
	return above == folder
}

func expand(packages string) string { return strings.ReplaceAll(packages, "~/", "appliance/internal/") }

func TestImportsFollowTheRooms(t *testing.T) {
	checked := map[[2]string]bool{}
	for _, f := range sourceFiles(t) {
		if roomOf(f.folder).name == "" && !isIn(f.folder, forTests) {
			t.Errorf("%s is in no room", f.name)
		}
		for _, imported := range f.imports {
			p, inModule := strings.CutPrefix(imported, module+"/")
			hasRules := inModule || matches("net/...", p)
			if !hasRules || checked[[2]string{f.folder, p}] {
				continue
			}
			checked[[2]string{f.folder, p}] = true
			if err := checkImport(f.folder, p); err != nil {
				t.Errorf("%s imports %s: %v", f.name, p, err)
			}
		}
	}
}

func TestRoomsImportOnlyLowerFloors(t *testing.T) {
	for _, r := range rooms {
		for name := range strings.FieldsSeq(r.mayImport) {
			i := slices.IndexFunc(rooms, func(other room) bool { return other.name == name })
			if i < 0 || rooms[i].floor >= r.floor {
				t.Errorf("%s may import %s, which is no room below floor %d", r.name, name, r.floor)
			}
		}
	}
}

func TestNotEvenTheTestsOfStorageImportAppliance(t *testing.T) {
	for _, f := range goFiles(t) {
		for _, imported := range f.imports {
			if matches("storage/...", f.folder) && matches(module+"/appliance/...", imported) {
				t.Errorf("%s imports %s", f.name, imported)
			}
		}
	}
}

func TestEachPackageIsImportedUnderItsOwnName(t *testing.T) {
	for _, f := range goFiles(t) {
		if name := strings.TrimSuffix(f.pkg, "_test"); name != "main" && name != path.Base(f.folder) {
			t.Errorf("%s is in package %s, want the name of its folder", f.name, f.pkg)
		}
		for _, imported := range f.renamed {
			if matches(module+"/...", imported) {
				t.Errorf("%s gives %s another name: rename what clashes with it", f.name, imported)
			}
		}
	}
}

func TestEachRoomSaysWhatItMayImport(t *testing.T) {
	comments := map[string]string{}
	for _, f := range sourceFiles(t) {
		comments[f.folder] += strings.Join(strings.Fields(f.comment), " ")
	}
	for _, r := range rooms {
		want := fmt.Sprintf("The room %s may import: %s.", r.name, cmp.Or(strings.ReplaceAll(r.mayImport, " ", ", "), "no other room"))
		if !strings.Contains(comments[r.opener()], want) {
			t.Errorf("the comment of %s lacks: %s", r.opener(), want)
		}
	}
}

// Each row is a chain of imports, and the rule that its first wrong import breaks.
func TestWrongImportsAreRefused(t *testing.T) {
	for _, tt := range []struct{ chain, want string }{
		{"appliance/client appliance", "client may not import appliance"},
		{"appliance/client/pickup ~/relay/mailbox", "client may not import relay"},
		{"appliance/webhook/pull ~/relay/hookqueue", "pull may not import relay"},
		{"appliance/webhook/pairing ~/relay/api", "pull may not import relay"},
		{"appliance/webhook appliance/webhook/seal", "webhook may not import pull"},
		{"~/wallet/didcrypt ~/relay/mailbox", "wallet may not import relay"},
		{"~/home/pullcmd ~/relay/engine", "home may not import relay"},
		{"~/cli ~/operator/relaycli", "cli may not import operator"},
		{"appliance/client ~/base/terminal storage", "base may not import storage"},
		{"~/home/homecmd ~/monitor/doctor ~/relay/report/problems", "monitor may not import relay"},
		{"~/relay/server ~/wallet/didcrypt", "relay may not import wallet"},
		{"~/relay/server appliance/client", "relay may not import client"},
		{"~/wallet/inbox ~/home/settings", "wallet may not import home"},
		{"~/home ~/wallet/inbox", "home may not import wallet"},
		{"~/cli ~/wallet/inbox", "cli may not import wallet"},
		{"~/monitor/doctor appliance/config", "monitor may not import config"},
		{"storage/redis appliance/did", "storage may not import did"},
		{"storage/bolt appliance/config", "storage may not import config"},
		{"appliance/did appliance/outgoing", "did may not import outgoing"},
		{"appliance/client ~/new", "in no room"},
		{"~/relay/mailbox ~/tests/porttest", "only tests"},

		{"~/relay/mailbox ~/relay/engine", "engine is not below mailbox"},
		{"~/relay/mailbox ~/relay/api", "api is not below mailbox"},
		{"~/relay/mailbox ~/relay/listen/connlimit", "listen is not below mailbox"},
		{"~/relay/report/statuspage ~/relay/server/addresses", "server is not below report"},
		{"~/relay/server ~/relay/new", "in no line"},

		{"appliance/webhook/pull/journal storage/bolt", "import an engine"},
		{"~/wallet/sendcmd storage/redis", "import an engine"},
		{"appliance/webhook/pull/journal storage/bolt/boltfile storage/bolt", "import an engine"},
		{"~/wallet appliance/config storage/engineinfo storage/redis", "import an engine"},
		{"~/relay/mailbox storage/bolt", "import an engine"},
		{"~/relay/api/didcomm storage/bolt", "import an engine"},
		{"storage/redis storage/bolt", "import an engine"},
		{"storage/bolt/internal/file storage/bolt", "import an engine"},
		{"storage/bolt/internal/salvage storage/bolt/internal/file", "only the tables join them"},
		{"~/relay/dispatch appliance/config", "only the assembly knows the settings"},
		{"~/relay/api/didcomm appliance/config", "only the assembly knows the settings"},
		{"~/relay/mailbox net/http", "HTTP and its statuses"},
		{"~/relay/hookqueue net/http/httputil", "HTTP and its statuses"},
		{"storage net/http", "HTTP and its statuses"},
		{"ratelimit net/http", "HTTP and its statuses"},
		{"~/relay/hookqueue appliance/webhook/pull", "neither the home computer"},
		{"~/relay/report/problems ~/monitor/relaydoctor appliance/webhook/pull/journal", "neither pull nor its journal"},
		{"~/monitor/relaydoctor ~/monitor/doctor ~/monitor/history", "neither pull nor its journal"},
		{"~/relay/server ~/monitor/homedoctor", "neither pull nor its journal"},
		{"~/relay/api/didcomm storage/table", "never sees a transaction"},
		{"~/relay/api/hooks storage/bolt/boltfile", "never sees a transaction"},
		{"appliance/config appliance/webhook/pull", "only the setup code"},
		{"~/wallet/didcrypt appliance/outgoing", "a format makes no connection"},
		{"~/operator/guide ~/wallet/inboxcmd", "the inbox page is a front"},
		{"~/wallet/inboxcmd ~/wallet/sendcmd", "a front of the wallet"},
		{"~/wallet/fetchcmd ~/wallet/walletcmd", "a front of the wallet"},
		{"~/wallet/readcmd ~/wallet/receiving ~/wallet/policycmd", "a front of the wallet"},
	} {
		chain := strings.Fields(expand(tt.chain))
		var err error
		for i := 1; i < len(chain) && err == nil; i++ {
			err = checkImport(chain[i-1], chain[i])
		}
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want an error with %q", strings.Join(chain, " imports "), err, tt.want)
		}
	}
}

func TestTheRulesNameOnlyWhatExists(t *testing.T) {
	lists := []string{forTests}
	for _, r := range rooms {
		lists = append(lists, r.packages)
	}
	for folder := range strings.FieldsSeq(strings.Join(relayLayers, " ")) {
		lists = append(lists, "~/relay/"+folder+"/...")
	}
	for _, b := range bans {
		lists = append(lists, b.from, b.imports, b.except)
	}
	files := sourceFiles(t)
	for entry := range strings.FieldsSeq(strings.Join(lists, " ")) {
		if !matches(entry, "net/http") && !slices.ContainsFunc(files, func(f sourceFile) bool { return matches(entry, f.folder) }) {
			t.Errorf("a rule names %s, which is no package", entry)
		}
	}
}
