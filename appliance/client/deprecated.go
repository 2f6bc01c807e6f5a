package client

import (
	"context"
	"io"
	"time"
)

// Label is a Message without its envelope.
//
// Deprecated: Use Message.
type Label struct {
	ID       string
	Received time.Time // zero if the relay did not say
}

// Shelf takes messages in two steps.
//
// Deprecated: Receive takes a function.
type Shelf interface {
	// Begin returns the writer for the next envelope.
	Begin() (io.Writer, error)
	// Keep keeps the envelope that was written since Begin. The label is not to be trusted.
	Keep(Label) error
}

// RemoveWith is like Remove but makes one call, with a proof that the caller made.
//
// Deprecated: Use Remove, which works for any number of ids.
func (c *Client) RemoveWith(ctx context.Context, p Proof, ids []string) (removed int, err error) {
	return c.removeWith(ctx, p, ids)
}

// idleTimeout returns the timeout under the name by which the caller has set it.
func (c *Client) idleTimeout() time.Duration {
	if fromNew := c.base != ""; fromNew && c.IdleTimeout == defaultIdleTimeout {
		return c.Patience
	}
	return c.IdleTimeout
}
