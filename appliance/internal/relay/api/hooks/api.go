// Package hooks is the HTTP API for webhooks: senders deliver to hooks, and home computers
// fetch the deliveries, in holdmail's formats or in the formats of Conch's relay.
//
// It does not check the signatures of senders, since it does not have their secrets. It does
// not interpret bodies. It does not know how deliveries are encrypted or stored.
package hooks

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/hookroute"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/internal/relay/losses"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
)

// Queue is the part of hookqueue.Service that this API calls.
type Queue interface {
	Registered(ctx context.Context, hook storage.Hook) (bool, error)
	Register(ctx context.Context, registrations []hookqueue.Registration) error
	Deliver(ctx context.Context, hook storage.Hook, plaintext []byte) (*hookqueue.PendingAnswer, error)
	Next(ctx context.Context, poll hookqueue.Poll) ([]hookqueue.Leased, error)
	Release(batch []hookqueue.Leased)
	Sealed(ctx context.Context, id string) ([]byte, error)
	Acknowledge(ctx context.Context, ids []string, answers map[string]webhook.Response) (removed int, err error)
	Status(ctx context.Context) (hookqueue.Status, error)
}

// ConchQueue is the part of hookqueue.Service that only the calls of a Conch gateway need.
type ConchQueue interface {
	CountHooks(ctx context.Context) (int, error)
}

// Setup is the part of seal.Setup that this API calls. It identifies the home computer.
type Setup interface {
	Admits(token string) bool
	KeyID() string
}

// Budgets charge the calls for one home computer. Each method returns an *api.Error if its budget is used up.
type Budgets interface {
	// Delivery charges a delivery to its hook. giveBack cancels the charge.
	Delivery(r *http.Request, hook storage.Hook) (giveBack func(), err error)
	// HomeComputer charges a call of the home computer to a budget that is only for it.
	HomeComputer(r *http.Request) error
}

// HomeComputer has a queue of its own, and budgets that no other computer can use up.
type HomeComputer struct {
	Queue      Queue
	Setup      Setup
	Budgets    Budgets
	TurnedAway *losses.Tally // counts what is refused or expires; may be nil
	Conch      ConchQueue    // nil unless the computer is a Conch gateway, which has Conch's formats
}

// Options configure an API.
type Options struct {
	Computers []HomeComputer
	// Unauthorized charges the source of a call that only tests a hook, or whose token is missing or
	// wrong. It returns an *api.Error if the budget is used up.
	Unauthorized func(r *http.Request) error

	PublicURL    string           // the start of all hook URLs; "" means that it is taken from each request
	ClientHeader string           // a proxy names the sender's address in it, so no program gets it; it may be ""
	MaxBody      int64            // bytes of a delivery
	Caps         storage.HookCaps // they apply to each home computer, which can ask for them
	TTL          time.Duration    // a delivery is kept this long
}

// API answers the webhook calls. It is safe for concurrent use.
type API struct {
	Options
	computers []*computer
	started   time.Time
}

// computer answers the calls of one home computer.
type computer struct {
	*API
	HomeComputer
	format  format
	uploads chan struct{} // has an element for each of its bodies
}

// maxUploads is how many bodies of a home computer are in memory at the same time. They do
// not count against the memory budget of the other clients, which could otherwise block them.
const maxUploads = 2

// UploadMemory is how much memory the bodies of one home computer may take, in bytes.
const UploadMemory = maxUploads * 2 * maxAcknowledgement

// New returns the webhook API.
func New(o Options) *API {
	a := &API{Options: o, started: time.Now()}
	for _, c := range o.Computers {
		var f format = ownFormat{a}
		if c.Conch != nil {
			f = conchFormat{a}
		}
		a.computers = append(a.computers, &computer{a, c, f, make(chan struct{}, maxUploads)})
	}
	return a
}

// Routes returns the calls. The handlers charge them, since the budget depends on the hook or
// the token.
func (a *API) Routes() []api.Route {
	register := byFormat((*computer).register, (*computer).conchRegister)
	next := byFormat((*computer).next, (*computer).conchNext)
	acknowledge := byFormat((*computer).acknowledge, (*computer).conchAcknowledge)
	status := byFormat((*computer).status, (*computer).conchStatus)
	return append(a.hookRoutes(), []api.Route{
		{Method: http.MethodPut, Path: "/relay/v1/hooks", Class: api.ChargedByHandler, Handler: a.authenticated(limitUploads(register))},
		{Method: http.MethodGet, Path: "/relay/v1/next", Class: api.ChargedByHandler, Handler: a.authenticated(next)},
		{Method: http.MethodPost, Path: "/relay/v1/ack", Class: api.ChargedByHandler, Handler: a.authenticated(limitUploads(acknowledge))},
		{Method: http.MethodGet, Path: "/relay/v1/status", Class: api.ChargedByHandler, Handler: a.asCheck(a.authenticated(status))},
	}...)
}

// hookRoutes returns the calls of senders, to a hook and to all paths below it.
func (a *API) hookRoutes() (routes []api.Route) {
	for _, path := range []string{"/hooks/:id", "/hooks/:id/*path"} {
		for _, method := range hookroute.Methods() {
			routes = append(routes, api.Route{Method: method, Path: path, Class: api.ChargedByHandler, Handler: a.deliver})
		}
		for _, method := range []string{http.MethodHead, http.MethodOptions} {
			routes = append(routes, api.Route{Method: method, Path: path, Class: api.ChargedByHandler, Handler: a.probe})
		}
	}
	return routes
}

// Rules maps errors to answers. A full relay answers 503, so that senders try again and no
// delivery is lost.
func (a *API) Rules() []api.Rule {
	return slices.Concat([]api.Rule{
		{Is: storage.ErrFull, Answer: api.Unavailable("too many deliveries wait", 10*time.Minute)}, // as Conch's relay does
	}, api.StoreRules(), []api.Rule{
		{Is: hookqueue.ErrClock, Answer: api.Unavailable(hookqueue.ErrClock.Error(), time.Minute)},
		{Is: membudget.ErrBusy, Answer: api.Unavailable(membudget.ErrBusy.Error(), busyRetryAfter)},
		{Is: membudget.ErrPreempted, Answer: api.Unavailable(membudget.ErrPreempted.Error(), busyRetryAfter)},
	})
}

func badRequest(message string) *api.Error {
	return &api.Error{Status: http.StatusBadRequest, Message: message}
}
