package doctor

import (
	"github.com/holdmail/holdmail/appliance/internal/kinds"
	"github.com/holdmail/holdmail/appliance/status"
)

// leftBehind reports the stores that a change of the settings has led the relay away from.
func (f *findings) leftBehind(all []status.LeftBehind) {
	for _, l := range all {
		subject := "mail in "
		if l.Problem != "" { // to dismiss this must not hide mail that is found later
			subject = "no access to "
		}
		f.wrong(kinds.LeftBehind, l.Remedy+". If you do not need that mail, run sudo holdmail doctor --dismiss", "%s", l.Summary()).about(subject + l.Store).lastAt(l.Since)
	}
}
