package guide

import (
	"fmt"
	"strconv"

	"github.com/holdmail/holdmail/appliance/did"
)

// The sizes in this file repeat the rules of the relay's shares and of the form's script, which are internal to package
// appliance.
const (
	partBytes        = 512<<10 + 2000 // a piece of a file, and its name twice
	maxFormBytes     = 500_000_000
	maxEnvelopeBytes = 16 * mib
)

// showSizes says how much a friend can send in one message.
func (d *dialogue) showSizes(s state) {
	inForm, inEnvelope := fileSize(s.formBytes()), fileSize(s.envelopeBytes())
	if len(d.missingForForm(s)) > 0 {
		d.say("A friend can send %s in one envelope. Once you have a link, its form and holdmail send take %s.", inEnvelope, inForm)
	} else {
		d.say("A friend can send %s in the form of your link or with holdmail send, and %s with other wallets.", inForm, inEnvelope)
	}
	if s.running.Store.Policies.Records > 0 {
		d.say("If you have a delivery policy, less fits, and the form names its limit.")
	}
	switch most := largestOffer(s).formBytes(); {
	case most > s.formBytes() && s.isOwnersRelay():
		d.say("For %s, answer y to the offered limits in: %s", fileSize(most), d.machine.Line(setUp))
	case most > s.formBytes():
		d.say("For %s, close the relay or put your identity on its list, and accept the offered limits, in: %s", fileSize(most), d.machine.Line(setUp))
	case s.networkShare() < maxSourceBudget:
		d.say("The free disk space or your settings limit that. For more room, see docs/limits.md#room-for-the-form.")
	}
}

// envelopeBytes returns the size of the files that fit into one envelope for the user. They are in base64 twice, and
// the headers have the id of the key twice.
func (s state) envelopeBytes() int64 {
	keyID := int64(len(s.identity.id + did.AddressKey))
	return max(min(s.UploadLimit*9/16-2*keyID-600, maxEnvelopeBytes), 0)
}

// formBytes returns the size of the files that the form takes for a listed owner without a policy. That is 55% of the
// share of one network.
func (s state) formBytes() int64 {
	single := s.envelopeBytes()
	if single < partBytes {
		return single
	}
	return max(min(s.networkShare()*55/100, maxFormBytes), single)
}

// networkShare returns how much mail one network can leave for a listed owner. It has a share of the store and of the mailbox.
func (s state) networkShare() int64 {
	return max(min(s.Caps.TotalBytes/8, s.Caps.RecipientBytes*3/8), s.UploadLimit)
}

// fileSize writes a limit as the form does: in decimal units, and rounded down.
func fileSize(bytes int64) string {
	if bytes < 1e6 {
		return fmt.Sprintf("%d kB", bytes/1e3)
	}
	return strconv.FormatFloat(float64(bytes/1e5)/10, 'f', -1, 64) + " MB"
}
