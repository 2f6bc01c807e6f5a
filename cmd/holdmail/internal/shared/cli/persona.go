package cli

import (
	"strings"

	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/shared/lazy"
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
