package transport

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/installed"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/status"
)

// IsUnlisted reports whether a closed relay has refused a call because the DID is not on its list.
func IsUnlisted(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && refused.Status == http.StatusForbidden && (strings.Contains(refused.Message, verdict.NotServed) || strings.Contains(refused.Message, verdict.NotKept))
}

// AskIfListed checks whether owner is on a relay's list; pass its error to IsUnlisted. It is for a relay reached under a
// name other than its own, which refuses policy requests. It requests a delivery without an endpoint, which triggers the
// list check and sends nothing.
func AskIfListed(ctx context.Context, relay *client.Client, owner *identity.Identity) error {
	_, err := relay.Deliver(ctx, owner, "", nil)
	return err
}

// IsNotKept reports whether a closed relay has refused an envelope because no recipient is on its list.
func IsNotKept(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && IsUnlisted(err) && strings.Contains(refused.Message, verdict.NotKept)
}

// UnlistedAdvice follows a refusal because the recipient is not on the list of owners. It names no command, because the operator
// may have denied a stolen key.
const UnlistedAdvice = "ask the recipient whether this address has ended; a new owner must first be put on the relay's list"

// AllowAdvice says how a new DID gets on the list of owners of the relay at an address. "" is the relay of this machine.
func (n Network) AllowAdvice(ctx context.Context, address, owner string) string {
	return "its operator must run: " + n.InstallationAt(ctx, address).Command("mailbox allow "+owner)
}

// InstallationAt returns how the operator of the relay at an address runs commands.
func (n Network) InstallationAt(ctx context.Context, address string) status.Installation {
	if address != "" && n.IsHere(ctx, address) {
		address = ""
	}
	return installed.HowAt(address)
}

// RecipientOf returns the first recipient of an envelope, or the word DID as a placeholder.
func RecipientOf(envelope []byte) string {
	type recipient struct {
		Header struct{ Kid string }
	}
	var jwe struct {
		recipient
		Recipients []recipient
	}
	_ = json.Unmarshal(envelope, &jwe) // a partial decode is enough
	for _, r := range append(jwe.Recipients, jwe.recipient) {
		if id, err := did.OfKeyID(r.Header.Kid); err == nil {
			return string(id)
		}
	}
	return "DID"
}
