package receipts

import "context"

// Exchange is what the sender of one envelope shows and gets.
type Exchange struct {
	Shown string // the sender's newest receipt, or ""
	// Give takes the receipt for a part. It is nil for any other envelope.
	Give func(receipt string)
}

type (
	exchangeKey struct{}
	discardKey  struct{}
)

// WithExchange returns the context for the deposit of a part, or of an envelope that comes with a receipt.
func WithExchange(ctx context.Context, e Exchange) context.Context {
	return context.WithValue(ctx, exchangeKey{}, e)
}

// ExchangeOf returns what WithExchange has put into a context.
func ExchangeOf(ctx context.Context) (e Exchange, ok bool) {
	e, ok = ctx.Value(exchangeKey{}).(Exchange)
	return e, ok
}

// AsDiscard returns the context for a removal of mail that its owner has not saved.
func AsDiscard(ctx context.Context) context.Context {
	return context.WithValue(ctx, discardKey{}, true)
}

// IsDiscard reports whether ctx comes from AsDiscard.
func IsDiscard(ctx context.Context) bool { return ctx.Value(discardKey{}) != nil }
