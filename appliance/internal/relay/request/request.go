// Package request holds what the relay knows about an HTTP request in progress: the
// listener and the connection that it arrived on, its source, the memory that it holds,
// what it was charged, and where its result is counted.
//
// It does not know what the request asks for.
package request

import (
	"context"
	"net"
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/relay/traffic"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/membudget"
)

// Info is the one value that the context of a request carries. The handlers that a
// request passes fill its fields in.
type Info struct {
	Listener source.Listener
	Conn     net.Conn      // as accepted by the server, with TLS
	Received *http.Request // as the server holds it, while handlers have copies
	Source   source.Source
	Memory   *membudget.Reservation // nil counts nothing
	Receipt  *ratelimit.Receipt     // nil if the request was not charged
	Refusals *traffic.Refusals      // counts the request if it is refused; nil counts nothing
	Traffic  *traffic.Counter       // counts the request if it is refused, or deposits mail or a webhook; nil counts nothing
}

// CountRefusal counts the request as refused with this status and this text for the client.
func (i *Info) CountRefusal(code int, text string, hiding status.Hiding) {
	i.Refusals.Count(code, text, hiding)
	i.Traffic.Refused()
}

type contextKey struct{}

// NewContext returns a copy of ctx that carries info.
func NewContext(ctx context.Context, info *Info) context.Context {
	return context.WithValue(ctx, contextKey{}, info)
}

// FromContext returns the Info that ctx carries, or an empty one.
func FromContext(ctx context.Context) *Info {
	if info, ok := ctx.Value(contextKey{}).(*Info); ok {
		return info
	}
	return &Info{}
}

// Of returns the Info of r.
func Of(r *http.Request) *Info { return FromContext(r.Context()) }

// ConnContext adds conn to the context of its requests. It is for http.Server.ConnContext.
func ConnContext(ctx context.Context, conn net.Conn) context.Context {
	info := *FromContext(ctx)
	info.Conn = conn
	return NewContext(ctx, &info)
}

// Begin gives each request an Info of its own, with the listener and the connection.
func Begin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		info := *Of(r)
		info.Received = r
		next.ServeHTTP(w, r.WithContext(NewContext(r.Context(), &info)))
	})
}

// Identify returns a handler that finds out the source of each request by rules.
func Identify(rules *source.Rules) func(next http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			info := Of(r)
			info.Source = rules.Identify(r, info.Listener)
			next.ServeHTTP(w, r)
		})
	}
}
