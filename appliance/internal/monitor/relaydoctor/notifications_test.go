package relaydoctor

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestNotificationsAreOKOnlyIfTheyArrive(t *testing.T) {
	for _, tt := range []struct {
		n    status.Notifications
		want string
	}{
		{status.Notifications{Of: status.ListedURLs}, "hint"},
		{status.Notifications{Of: status.ListedURLs, Sent: 1, Failed: 1}, "ok"},
		{status.Notifications{Of: status.ListedURLs, Failed: 1, Failing: 1}, "wrong"},
		{status.Notifications{Of: status.ClientURLs}, ""},
		{status.Notifications{Of: status.ClientURLs, Sent: 1, Failed: 1, Failing: 1}, "hint"},
	} {
		var f findings
		f.notifications([]status.Notifications{tt.n}, nil, "")
		got := ""
		switch {
		case len(f.Findings) == 0:
		case f.Findings[0].Wrong():
			got = "wrong"
		case f.Findings[0].Hint != "":
			got = "hint"
		default:
			got = "ok"
		}
		if got != tt.want {
			t.Errorf("%+v: got %q, want %q", tt.n, got, tt.want)
		}
	}
}

func TestAServiceAtItsLimitGetsItsOwnAdvice(t *testing.T) {
	for limited, want := range map[bool]string{true: "raise HOLDMAIL_NOTIFY_INTERVAL", false: "correct the URL"} {
		if got := notificationAdvice(status.Notifications{Limited: limited}, ""); !strings.Contains(got, want) {
			t.Errorf("with Limited %t, the advice is %q, want %q", limited, got, want)
		}
	}
}
