package egress

import "net"

// Dialer returns a dialer for a caller with an HTTP client of its own. It checks each address after the DNS lookup,
// just before it connects, and returns ErrForbidden, wrapped, for one that r does not allow.
func (r Rules) Dialer() *net.Dialer { return &net.Dialer{ControlContext: r.control} }
