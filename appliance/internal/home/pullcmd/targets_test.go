package pullcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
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

func TestATimeoutIsSetOnlyByTheOwnerAndAboveZero(t *testing.T) {
	for value, want := range map[string]string{"": "0s", "90s": "1m30s", "0": "above 0"} {
		t.Setenv("HOLDMAIL_PULL_TIMEOUT", value)
		if value == "" {
			os.Unsetenv("HOLDMAIL_PULL_TIMEOUT")
		}
		var c Pull
		err := cli.Parse(&c, "--relay", "https://relay.example")
		if got := fmt.Sprint(time.Duration(c.Timeout), " ", err); !strings.Contains(got, want) || (err != nil) != (value == "0") {
			t.Errorf("HOLDMAIL_PULL_TIMEOUT=%s gives %s, want %s", value, got, want)
		}
	}
}
