package cli

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/policy"
)

// personaURL matches a URL whose path ends with /didcomm/as/NAME. Its groups are the start, the name, and any query or fragment.
var personaURL = lazy.Regexp(`^([^?#]*[^/?#]/didcomm)/as/([^/?#]+)/*([?#].*)?$`)

// CutPersona splits the URL of a persona into the URL of its relay and its name. It returns any other text unchanged, and "".
//
// A relay answers the calls of a mailbox below both URLs, but those for policies and for its DID only below its own.
// A persona counts only after /didcomm: any other URL that ends with /as/NAME may be a relay's own.
func CutPersona(address string) (relay, persona string) {
	parts := personaURL().FindStringSubmatch(address)
	if parts == nil {
		return address, ""
	}
	persona, err := policy.ParsePersona(parts[2])
	if err != nil {
		return address, ""
	}
	return parts[1] + parts[3], persona
}

// nameTimeout limits the wait for a relay's name. Without the name, the form of a URL decides.
const nameTimeout = 5 * time.Second

// CutPersonaAt is like CutPersona, but leaves a URL whole if it is the relay's name, or no relay is above it: a base path may
// look like a persona. connect returns a client for a URL. Its errors are left to the caller's next call.
func CutPersonaAt(ctx context.Context, address string, connect func(context.Context, string) (*client.Client, error)) (relay, persona string) {
	if relay, persona = CutPersona(address); persona == "" || isRelaysOwn(ctx, address, relay, connect) {
		return address, ""
	}
	return relay, persona
}

// CheckPersonaAt returns an error if a URL has the place for a persona, and no persona can have the name there. Like
// CutPersonaAt, it accepts a relay's own URL.
func CheckPersonaAt(ctx context.Context, address string, connect func(context.Context, string) (*client.Client, error)) error {
	parts := personaURL().FindStringSubmatch(address)
	if parts == nil {
		return nil
	}
	if _, err := policy.ParsePersona(parts[2]); err != nil && !isRelaysOwn(ctx, address, parts[1]+parts[3], connect) {
		return err
	}
	return nil
}

// isRelaysOwn reports whether an address that looks like a persona of relay is a relay's own URL.
func isRelaysOwn(ctx context.Context, address, relay string, connect func(context.Context, string) (*client.Client, error)) bool {
	ctx, cancel := context.WithTimeout(ctx, nameTimeout)
	defer cancel()
	var name string
	above, err := connect(ctx, relay)
	if err == nil {
		defer above.HTTP.CloseIdleConnections()
		name, err = above.Endpoint(ctx)
	}
	refused, ok := errors.AsType[*client.Error](err)
	isNothingAbove := ok && refused.Status == http.StatusNotFound
	return isNothingAbove || name == address
}

// AudienceAt returns the value of --audience without its persona, unless the relay calls itself by the whole value.
// It calls CallByOnionName with it.
func AudienceAt(ctx context.Context, relay *client.Client, audience string) string {
	CallByOnionName(ctx, relay, audience)
	bare, persona := CutPersona(audience)
	if persona == "" {
		return audience
	}
	ctx, cancel := context.WithTimeout(ctx, nameTimeout)
	defer cancel()
	if name, _ := relay.Endpoint(ctx); name == audience {
		return audience
	}
	return bare
}

// WithPersona returns the URL of a persona at the relay of address. persona is a result of policy.ParsePersona, and
// replaces any in address. With "" it returns address.
func WithPersona(address, persona string) string {
	if persona == "" {
		return address
	}
	relay, _ := CutPersona(address)
	end := strings.IndexAny(relay+"?", "?#")
	return strings.TrimRight(relay[:end], "/") + "/as/" + persona + relay[end:]
}
