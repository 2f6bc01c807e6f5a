package sending

import "github.com/holdmail/holdmail/appliance/internal/wallet/transport"

// leastCapacity is what an envelope must hold for a part, which has the name of its file twice.
const leastCapacity = partBytes + 2000

// EnvelopeLimit returns how many bytes of text and files fit into one envelope at a relay. They are in base64 twice, and
// the headers have the id of the key twice.
func EnvelopeLimit(o transport.Offer) int64 {
	capacity := float64(o.UploadLimit)*9/16 - 2*float64(len(o.KeyID)) - 600
	return int64(max(min(capacity, MaxWholeBytes), 0))
}

// MessageLimit returns how many bytes of text and files one message may have at a relay. The form's transfer.js has the
// same rule.
func MessageLimit(o transport.Offer) int64 {
	if !takesParts(o) {
		return EnvelopeLimit(o)
	}
	share := 0.55 // of the room, which counts envelopes
	if o.RawParts {
		share = 0.73
	}
	return max(EnvelopeLimit(o), int64(min(*o.Room*share, MaxDraftBytes)))
}

func takesParts(o transport.Offer) bool {
	return o.Room != nil && *o.Room > 0 && EnvelopeLimit(o) >= leastCapacity
}
