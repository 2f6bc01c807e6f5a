package didcrypt

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// These tests run the go command, and follow the imports of the relay.

const module = "github.com/holdmail/holdmail/"

// goList returns a line of words for each package, in the given format.
func goList(t *testing.T, format string, packages ...string) (lines [][]string) {
	t.Helper()
	out, err := exec.Command("go", append([]string{"list", "-f", format}, packages...)...).Output()
	check(t, err)
	for line := range strings.Lines(string(out)) {
		lines = append(lines, strings.Fields(line))
	}
	if len(lines) == 0 {
		t.Fatalf("no packages match %v", packages)
	}
	return lines
}

// The relay is all that is outside cmd.
func TestRelayCannotOpenEnvelopes(t *testing.T) {
	for _, line := range goList(t, `{{.ImportPath}} {{join .Deps " "}}`, module+"...") {
		// A home computer checks the tokens of senders with go-jose.
		isAtHome := slices.ContainsFunc([]string{"appliance/webhook/pull", "appliance/internal/home", "appliance/internal/monitor/history", "appliance/internal/monitor/homedoctor"},
			func(room string) bool { return strings.HasPrefix(line[0], module+room) })
		opens := slices.ContainsFunc(line[1:], func(p string) bool {
			isJOSE := strings.HasPrefix(p, "github.com/go-jose/") && !isAtHome
			return isJOSE || p == module+"appliance/internal/wallet/didcrypt"
		})
		// The commands of an operator use the wallet, for example to check a link.
		isCommand := slices.ContainsFunc([]string{"cmd/", "appliance/command", "appliance/internal/wallet", "appliance/internal/operator/"},
			func(room string) bool { return strings.HasPrefix(line[0], module+room) })
		if opens && !isCommand {
			t.Errorf("%s depends on the ciphers for envelopes: the relay has no keys and opens nothing", line[0])
		}
	}
}

func TestPackDoesNoIO(t *testing.T) {
	for _, p := range goList(t, `{{join .Imports " "}}`, ".")[0] {
		first, _, _ := strings.Cut(p, "/")
		switch {
		case p == "io": // It has only the interfaces by which a caller hands over an envelope.
		case slices.Contains([]string{"os", "net", "io", "log", "syscall"}, first),
			strings.HasPrefix(p, module) && p != module+"appliance/did" && p != module+"appliance/internal/base/jsonstring",
			strings.Contains(p, "go-jose") && !strings.HasSuffix(p, "/cipher"):
			t.Errorf("pack imports %s", p)
		}
	}
}
