package guide

import (
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
)

// showSizes says how much a friend can send in one message.
func (d *dialogue) showSizes(s state) {
	inForm, inEnvelope := cli.FileSize(s.formBytes()), cli.FileSize(s.envelopeBytes())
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
		d.say("For %s, answer y to the offered limits in: %s", cli.FileSize(most), d.machine.Line(setUp))
	case most > s.formBytes():
		d.say("For %s, close the relay or put your identity on its list, and accept the offered limits, in: %s", cli.FileSize(most), d.machine.Line(setUp))
	case s.formBytes() < sending.MaxDraftBytes:
		d.say("The free disk space or your settings limit that. For more room, see docs/limits.md#room-for-the-form.")
	}
}

// envelopeBytes returns the size of the files that fit into one envelope for the user.
func (s state) envelopeBytes() int64 { return sending.EnvelopeLimit(s.toSenders()) }

// formBytes returns the size of the files that one sender can leave for a listed owner without a policy.
func (s state) formBytes() int64 { return sending.MessageLimit(s.toSenders()) }

// toSenders returns the limits that the relay names in the user's form.
func (s state) toSenders() transport.Offer {
	return transport.Offer{KeyID: string(s.identity.id + did.AddressKey), UploadLimit: s.UploadLimit, Room: new(float64(s.networkShare()))}
}

// networkShare returns how much mail one network can leave for a listed owner.
func (s state) networkShare() int64 { return engine.SenderRoom(s.Config, true) }
