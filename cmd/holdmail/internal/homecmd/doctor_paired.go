package homecmd

import (
	"github.com/holdmail/holdmail/appliance/doctor"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
)

// isPaired reports whether this computer has a key from holdmail pair.
func (d Check) isPaired() bool {
	path, err := d.keyFile(d.Key)
	return err == nil && paths.Exists(path)
}

// relayIsUnset names the step after holdmail pair. Beside a relay it is only a hint, because the key may be left from a
// trial.
func (d Check) relayIsUnset(besideRelay bool) doctor.Finding {
	text := "this computer is paired, but fetches no webhooks: " + d.errUnset(relayVariable).Error()
	next := "run " + cli.ProgramName() + " pair --relay URL, with the URL of your relay; the key stays"
	if besideRelay {
		return doctor.Finding{Text: text, Hint: next}
	}
	return doctor.Finding{Text: text, Do: next}
}
