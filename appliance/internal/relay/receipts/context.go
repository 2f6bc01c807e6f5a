package receipts

import (
	"context"
	"time"
)

// Exchange is what the sender of one envelope shows and gets.
type Exchange struct {
	Shown string // the sender's newest receipt, or ""
	// Give, if not nil, is called with the receipt for a part.
	Give func(receipt string)
}

type (
	exchangeKey struct{}
	discardKey  struct{}
)

// WithExchange returns the context for a deposit.
func WithExchange(ctx context.Context, e Exchange) context.Context {
	return context.WithValue(ctx, exchangeKey{}, e)
}

// ExchangeOf returns what WithExchange has put into a context, or the zero value.
func ExchangeOf(ctx context.Context) Exchange {
	e, _ := ctx.Value(exchangeKey{}).(Exchange)
	return e
}

// AsDiscard returns the context for a removal of mail that its owner has not saved. If before is not zero, the owner
// removes all mail that has arrived up to that time.
func AsDiscard(ctx context.Context, before time.Time) context.Context {
	return context.WithValue(ctx, discardKey{}, before)
}

// DiscardOf returns what AsDiscard has put into a context.
func DiscardOf(ctx context.Context) (before time.Time, isDiscard bool) {
	before, isDiscard = ctx.Value(discardKey{}).(time.Time)
	return before, isDiscard
}
