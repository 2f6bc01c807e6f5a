// Package didcomm has the HTTP calls of wallets and senders: deposit, challenge, fetch, remove,
// deliver, notify and those for delivery policies. docs/clients/protocol.md describes them.
//
// It decodes requests, calls the packages mailbox, auth and deliver, and encodes their
// results.
package didcomm

import (
	"context"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/network/posting"
	"github.com/holdmail/holdmail/appliance/internal/network/resolve"
	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/network/source"
	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/auth"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/receipts"
	"github.com/holdmail/holdmail/appliance/internal/relay/subscription"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

// Mailbox is the part of mailbox.Service that this API calls.
type Mailbox interface {
	Deposit(ctx context.Context, packed []byte, labels mailbox.Labels) (ids []string, err error)
	Await(ctx context.Context, owner did.ID, after string, timeout time.Duration, limits ...quota.Limit) error
	Fetch(ctx context.Context, owner did.ID, after string) iter.Seq2[storage.Message, error]
	FetchArchive(ctx context.Context, owner did.ID, after string) iter.Seq2[storage.Message, error]
	Remove(ctx context.Context, owner did.ID, ids []string) (removed int, err error)
	RemoveArchived(ctx context.Context, owner did.ID, ids []string) (removed int, err error)
	Ready(ctx context.Context) error
}

// Verifier is the part of auth.Verifier that this API calls.
type Verifier interface {
	Challenge(ctx context.Context, limits ...quota.Limit) (string, error)
	BoundChallenge(ctx context.Context, id did.ID, limits ...quota.Limit) (string, error)
	NextChallenge(ctx context.Context, last auth.Redeemed, owner did.ID, limits ...quota.Limit) (string, error)
	Redeem(ctx context.Context, p auth.Proof) (auth.Redeemed, error)
	Verify(ctx context.Context, s auth.Redeemed) (did.ID, error)
}

// Outbound is the part of deliver.Service that this API calls.
type Outbound interface {
	Deliver(ctx context.Context, endpoint string, packed []byte, limits ...quota.Limit) (ids []string, err error)
}

// Notifications is the part of subscription.Service that this API calls.
type Notifications interface {
	Set(ctx context.Context, owner did.ID, url, code string, client source.Source) (expires time.Time, err error)
	Remove(ctx context.Context, owner did.ID) error
}

// API answers the DIDComm calls. It is safe for concurrent use, and must not be copied.
type API struct {
	Mailbox  Mailbox
	Verifier Verifier
	Outbound Outbound
	// Notifications keeps the URLs to call when mail arrives. If it is nil, clients cannot set
	// any.
	Notifications Notifications

	UploadLimit int64  // maximum body of a deposit or delivery after decompression, in bytes
	Endpoint    string // public URL of this relay for DID documents, or ""
	Instance    string // random name by which a caller of /health can tell this relay from others

	// FurtherEndpoint, if not "", is the other name by which the clients of these calls know the relay. Challenges then
	// offer it as a second audience.
	FurtherEndpoint string

	// Invitation answers a request for the page or the offer of an invitation link. If it is nil, no link has a form.
	Invitation api.Handler

	// Policies keeps the delivery policies of the owners. If it is nil, they cannot set any.
	Policies Policies
	// IsPublic, if not nil, reports whether anybody may read the policies of an owner. Registered personas are then public
	// too. With Serves, no policy is.
	IsPublic func(owner did.ID) bool
	// Services finds the services that a policy names.
	Services Services
	// Losses, if not nil, returns what an owner has lost here, of mail and OpenPayload together.
	Losses func(ctx context.Context, owner did.ID) (status.Losses, error)
	// Room, if not nil, returns the bytes that one sender may leave in the mailbox of an owner.
	Room func(owner did.ID) int64
	// NoteReader, if not nil, learns of each fetch of envelopes from a mailbox whether its reader takes raw parts.
	NoteReader func(ctx context.Context, owner did.ID, takesRawParts bool)
	// Report, if not nil, returns how the policies of an owner fare.
	Report func(ctx context.Context, owner did.ID) (status.Routes, error)
	// RelayLimits, if not nil, returns the limits that this relay has for the mail of an owner.
	RelayLimits func(owner did.ID) policy.Constraints
	// Registration, if not nil, returns the registration that applies to a persona of an owner. It is zero if the persona
	// is the owner's own. With the owner "" it returns that for any.
	Registration func(ctx context.Context, persona string, owner did.ID) (policy.Registration, error)
	// OperatorOf, if not nil, returns the one DID that sets the policy of a persona for an owner, or "" if the owner
	// decides. An empty owner means any owner. It is not called if Registration is set.
	OperatorOf func(ctx context.Context, persona string, owner did.ID) (did.ID, error)

	// Serves, if not nil, reports whether this relay delivers envelopes for an owner, and notifies
	// the owner of mail.
	Serves func(owner did.ID) bool

	// These functions return the limits that something counts towards if a request asks
	// for it: a challenge, a fetch that waits, a delivery, and a policy whose services must be looked
	// up. Nil means no limits.
	ChallengeLimits func(*http.Request) []quota.Limit
	WaitLimits      func(*http.Request) []quota.Limit
	DeliverLimits   func(*http.Request) []quota.Limit
	LookupLimits    func(*http.Request) []quota.Limit

	// TorDelay is added to the time in which the targets of a policy must be found.
	TorDelay time.Duration

	lookups lookups

	buffers sync.Pool // it has *bufio.Writer values for message lists
}

// Routes returns all calls of the API. Each call with GET is also available with HEAD.
//
// All calls of the mailboxes are also available below the endpoint of a persona, because clients append
// their paths to it.
func (a *API) Routes() []api.Route {
	mailboxes := a.mailboxRoutes()
	return slices.Concat(mailboxes, below(deliver.PersonaPath+":persona", mailboxes), a.archiveRoutes(), a.policyRoutes())
}

// mailboxRoutes returns the calls that every relay answers.
func (a *API) mailboxRoutes() []api.Route {
	gets := []api.Route{
		{Path: "/", Class: ratelimit.Read, Handler: a.describe},
		{Path: "/health", Class: api.Free, Handler: a.health},
		{Path: "/api/v1/challenge", Class: ratelimit.Read, Handler: a.challenge},
		{Path: "/api/v1/capabilities", Class: api.Free, Handler: a.capabilities},
		{Path: "/api/v1/didcomm-endpoint", Class: ratelimit.Read, Handler: a.endpoint},
	}
	posts := []api.Route{
		// Standard DIDComm senders post to the endpoint itself, and expect 202 (DIDComm Messaging v2, "HTTPS").
		{Path: "/", Class: ratelimit.Deposit, Handler: withSelftest(a.deposit(http.StatusAccepted, false))},
		{Path: "/api/v1/messages", Class: ratelimit.Deposit, Handler: withSelftest(a.deposit(http.StatusOK, false))},
		{Path: "/api/v1/messages/fetch", Class: ratelimit.Read, Handler: withSelftest(a.fetch)},
		{Path: "/api/v1/messages/remove", Class: ratelimit.Read, Handler: withSelftest(a.remove)},
		{Path: "/api/v1/deliver", Class: ratelimit.Deposit, Handler: a.deliver},
	}
	if a.Notifications != nil {
		posts = append(posts, api.Route{Path: "/api/v1/notify", Class: ratelimit.Read, Handler: a.notify})
	}
	return slices.Concat(withMethod(http.MethodGet, gets), withMethod(http.MethodHead, gets), withMethod(http.MethodPost, posts))
}

// archiveRoutes returns the calls at the endpoint of the archives, where only deposits are possible.
func (a *API) archiveRoutes() []api.Route {
	return below(deliver.ArchivePath, withMethod(http.MethodPost, []api.Route{
		{Path: "/", Class: ratelimit.Deposit, Handler: a.deposit(http.StatusAccepted, true)},
		{Path: "/api/v1/messages", Class: ratelimit.Deposit, Handler: a.deposit(http.StatusOK, true)},
	}))
}

// below returns a copy of routes with a prefix before their paths.
func below(prefix string, routes []api.Route) []api.Route {
	routes = slices.Clone(routes)
	for i := range routes {
		routes[i].Path = strings.TrimSuffix(prefix+routes[i].Path, "/")
	}
	return routes
}

// withMethod returns a copy of routes with this method.
func withMethod(method string, routes []api.Route) []api.Route {
	routes = slices.Clone(routes)
	for i := range routes {
		routes[i].Method = method
	}
	return routes
}

// limits returns of(r), or nil if the function is nil.
func limits(of func(*http.Request) []quota.Limit, r *http.Request) []quota.Limit {
	if of == nil {
		return nil
	}
	return of(r)
}

// Rules returns the responses to the errors of the packages that the API calls. The status is
// 429 if a cap on mail or challenges is reached, and 503 if the cause is this machine or the
// resolver.
func (a *API) Rules() []api.Rule {
	return slices.Concat([]api.Rule{
		{Is: mailbox.ErrNotEnvelope, Answer: api.Error{Status: http.StatusBadRequest}},
		{Is: mailbox.ErrNoOwner, Answer: api.Error{Status: http.StatusBadRequest, Message: mailbox.ErrNoOwner.Error()}},
		{Is: mailbox.ErrNotKept, Answer: api.Error{Status: http.StatusForbidden, Message: mailbox.ErrNotKept.Error()}},
		{Is: receipts.ErrLost, Answer: api.Error{Status: http.StatusPreconditionFailed, Message: receipts.ErrLost.Error()}},
		{Is: did.ErrNotDID, Answer: api.Error{Status: http.StatusBadRequest, Message: verdict.NotBareDID}},
		{Is: auth.ErrChallenge, Answer: api.Error{Status: http.StatusUnauthorized, Message: auth.ErrChallenge.Error()}},
		{Is: auth.ErrAudience, Answer: api.Error{Status: http.StatusUnauthorized, Message: auth.ErrAudience.Error()}},
		{Is: auth.ErrSignature, Answer: api.Error{Status: http.StatusUnauthorized, Message: auth.ErrSignature.Error()}},
		{Is: resolve.ErrUnreachable, Answer: api.Unavailable(posting.Unresolved, 10*time.Second)},
		{Is: storage.ErrInvalidID, Answer: api.Error{Status: http.StatusBadRequest, Message: "after is not an id of this mailbox"}},
		{Is: storage.ErrFull, Answer: tooMany(posting.MailboxFull)},
		{Is: storage.ErrTooManyChallenges, Answer: tooMany(storage.ErrTooManyChallenges.Error())},
	}, api.StoreRules(), []api.Rule{
		{Is: membudget.ErrBusy, Answer: api.Unavailable(membudget.ErrBusy.Error(), api.MemoryRetryAfter)},
		{Is: safehttp.ErrNotHTTPS, Answer: api.Error{Status: http.StatusBadRequest, Message: safehttp.ErrNotHTTPS.Error()}},
		{Is: safehttp.ErrEndpoint, Answer: api.Error{Status: http.StatusBadRequest}},
		{Is: deliver.ErrBusy, Answer: api.Unavailable(deliver.ErrBusy.Error(), 10*time.Second)},
		{Is: deliver.ErrStopping, Answer: api.Unavailable(deliver.ErrStopping.Error(), 10*time.Second)},
		{Is: subscription.ErrURL, Answer: api.Error{Status: http.StatusBadRequest, Message: subscription.ErrURL.Error()}},
		{Is: subscription.ErrCode, Answer: api.Error{Status: http.StatusBadRequest, Message: subscription.ErrCode.Error()}},
		{Is: subscription.ErrFull, Answer: tooMany(subscription.ErrFull.Error())},
		{Is: subscription.ErrBusy, Answer: api.Unavailable(subscription.ErrBusy.Error(), time.Minute)},
		{Is: subscription.ErrTooOften, Answer: api.Error{Status: http.StatusTooManyRequests, Message: subscription.ErrTooOften.Error(), RetryAfter: 10 * time.Minute}},
		{Is: storage.ErrGone, Answer: api.Unavailable("the mailbox changed while it was read", time.Second)},
	})
}

func badRequest(message string) *api.Error {
	return &api.Error{Status: http.StatusBadRequest, Message: message}
}

func tooMany(message string) api.Error {
	return api.Error{Status: http.StatusTooManyRequests, Message: message, RetryAfter: time.Minute}
}
