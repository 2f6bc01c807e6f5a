package pull

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook"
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

func TestTheDeadlineOfARequestIsThatOfTheRelay(t *testing.T) {
	signedIn := func(header string) webhook.Request { return webhook.Request{Headers: [][2]string{{header, "1"}}} }
	gitea := webhook.Request{Headers: [][2]string{{"x-gitea-delivery", "1"}}}
	for _, tt := range []struct {
		hook    Hook
		request webhook.Request
		want    time.Duration
	}{
		{Hook{Verify: "github"}, webhook.Request{}, MaxDeadline},
		{Hook{Verify: "github"}, gitea, 4 * time.Second},
		{Hook{Deadline: 7 * time.Second}, gitea, 7 * time.Second},
		{Hook{Verify: "hmac:Linear-Signature"}, signedIn("Linear-Signature"), 4 * time.Second},
		{Hook{}, signedIn("x-pagerduty-signature"), 4 * time.Second},
		{Hook{}, signedIn("Sentry-Hook-Signature"), 500 * time.Millisecond},
		{Hook{Deadline: MaxDeadline}, signedIn("Sentry-Hook-Signature"), MaxDeadline},
		{Hook{}, signedIn("X-Hub-Signature-256"), MaxDeadline},
	} {
		if got := tt.hook.deadlineFor(tt.request); got != tt.want {
			t.Errorf("%q with %v: %v, want %v", tt.hook.Line(), tt.request.Headers, got, tt.want)
		}
	}
}
