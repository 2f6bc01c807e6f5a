package pull

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// Whatever starts pull must wait for a running handler, and for the record of its answer.
func TestManagersWaitLongerThanAStopTakes(t *testing.T) {
	needed := 2 * New(nil, seal.Key{}, nil, nil, nil).StopTimeout
	for file, pattern := range map[string]string{
		"packaging/home-assistant/config.yaml": `(?m)^timeout: (\d+)$`,
		"systemd/holdmail-pull.service":        `(?m)^TimeoutStopSec=(\d+)$`,
		"packaging/docker/pull/compose.yaml":   `stop_grace_period: (\d+)s`,
	} {
		text, err := os.ReadFile("../../../" + file)
		found := regexp.MustCompile(pattern).FindSubmatch(text)
		if found == nil {
			t.Fatalf("%s has no timeout for a stop (%v)", file, err)
		}
		if got, err := time.ParseDuration(string(found[1]) + "s"); got < needed {
			t.Errorf("%s waits for %v (%v), want at least %v", file, got, err, needed)
		}
	}
}
