package doctor

import (
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestMailLeftBehindStaysDismissedWhileItsCountChanges(t *testing.T) {
	check := func(l status.LeftBehind) (f findings) {
		l.Store, l.Since = "/srv/mail", time.Unix(1000, 0)
		f.leftBehind([]status.LeftBehind{l})
		return f
	}
	if rest := Dismiss(check(status.LeftBehind{Messages: 3})).Apply(check(status.LeftBehind{Messages: 2})); len(rest) != 0 {
		t.Errorf("after the dismissal: %v, want nothing", rest)
	}
	if rest := Dismiss(check(status.LeftBehind{Problem: "permission denied"})).Apply(check(status.LeftBehind{Messages: 2})); len(rest) != 1 {
		t.Errorf("once the store can be read: %v, want its mail", rest)
	}
}
