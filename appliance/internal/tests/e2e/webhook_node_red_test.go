//go:build long

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/tests/porttest"
)

// nodeRED is a Node-RED of the version in node-red/package.json.
type nodeRED struct {
	process
	URL string
}

// newNodeRED returns a Node-RED with a flow in JSON. It does not run yet.
func newNodeRED(t testing.TB, flow string) *nodeRED {
	t.Helper()
	program(t, "npm")
	if err := installNodeRED(); err != nil {
		t.Fatal(err)
	}
	folder, port, node := t.TempDir(), porttest.Reserved(t), program(t, "node")
	if err := os.WriteFile(filepath.Join(folder, "flows.json"), []byte(flow), 0o600); err != nil {
		t.Fatal(err)
	}
	settings := "module.exports = { uiHost: '127.0.0.1', uiPort: " + port + ", flowFile: 'flows.json', debugMaxLength: 1000 }"
	if err := os.WriteFile(filepath.Join(folder, "settings.js"), []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	n := &nodeRED{URL: "http://127.0.0.1:" + port}
	n.command = func() *exec.Cmd {
		return exec.Command(node, "node-red/node_modules/node-red/red.js", "--userDir", folder)
	}
	return n
}

// installNodeRED runs once, whichever tests need it at the same time.
var installNodeRED = sync.OnceValue(func() error { return npmInstallIn("node-red") })

// The flow runs in Node-RED 5.
func TestRecipeForNodeRED(t *testing.T) {
	t.Parallel()
	r := readRecipe(t, "Node-RED")
	program := newNodeRED(t, r.block(t, `"http in"`))
	h, path := followRecipe(t, r, "http://127.0.0.1:1880", program.URL)
	h.deliver(t, path, `{"text":"before it runs"}`, "Content-Type", "application/json")
	program.spawn(t)
	eventually(t, 3*time.Minute, func() (bool, string) {
		program.alive(t)
		h.alive(t)
		return strings.Contains(program.log.String(), "{ text: 'before it runs' }"), program.log.String() + "\n" + h.log.String()
	})
	h.drained(t)
}
