// Package forwarding carries the names of an owner's personas that forward mail. They are a member of the report on
// policies, for which the public type status.Routes has no field.
//
// It does not check the names.
package forwarding

import "context"

// Personas is the member of the report.
type Personas struct {
	Names []string `json:"forwardingPersonas,omitempty"`
}

type key struct{}

// Into returns a context with which a call for the report also sets p, before it returns.
func Into(ctx context.Context, p *Personas) context.Context { return context.WithValue(ctx, key{}, p) }

// Report gives p to the caller, if that has asked for it with Into.
func Report(ctx context.Context, p Personas) {
	if into, ok := ctx.Value(key{}).(*Personas); ok {
		*into = p
	}
}
