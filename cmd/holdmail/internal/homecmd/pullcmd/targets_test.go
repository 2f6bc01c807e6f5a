package pullcmd

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

func TestRootRunsNoProgramOfAnotherUser(t *testing.T) {
	script := "exec:" + filepath.Join(t.TempDir(), "deploy")
	all := &targets{usual: script, forOther: true, handlers: map[string]pull.Handler{}}
	for _, to := range []string{"", script} {
		if _, err := all.handler(to); err == nil || !strings.Contains(err.Error(), "another user") {
			t.Errorf("the handler of %q: %v, want a refusal", to, err)
		}
	}
	if _, err := all.handler("http://127.0.0.1:3000"); err != nil {
		t.Errorf("the handler of a URL: %v", err)
	}
}
