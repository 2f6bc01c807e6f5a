package didcomm

import (
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/api"
	"github.com/holdmail/holdmail/appliance/auth"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/egress"
	"github.com/holdmail/holdmail/appliance/internal/posting"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/appliance/notify/subscription"
	"github.com/holdmail/holdmail/appliance/outbound"
	"github.com/holdmail/holdmail/appliance/resolve"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
)

// Rules returns the responses to the errors of the packages that the API calls. The status is
// 429 if a cap on mail or challenges is reached, and 503 if the cause is this machine or the
// resolver.
func (a *API) Rules() []api.Rule {
	return []api.Rule{
		{Is: mailbox.ErrNotEnvelope, Answer: api.Error{Status: http.StatusBadRequest}},
		{Is: mailbox.ErrNoOwner, Answer: api.Error{Status: http.StatusBadRequest, Message: mailbox.ErrNoOwner.Error()}},
		{Is: mailbox.ErrNotKept, Answer: api.Error{Status: http.StatusForbidden, Message: mailbox.ErrNotKept.Error()}},
		{Is: did.ErrNotDID, Answer: api.Error{Status: http.StatusBadRequest, Message: "did is not a bare DID"}},
		{Is: auth.ErrChallenge, Answer: api.Error{Status: http.StatusUnauthorized, Message: auth.ErrChallenge.Error()}},
		{Is: auth.ErrAudience, Answer: api.Error{Status: http.StatusUnauthorized, Message: auth.ErrAudience.Error()}},
		{Is: auth.ErrSignature, Answer: api.Error{Status: http.StatusUnauthorized, Message: auth.ErrSignature.Error()}},
		{Is: resolve.ErrUnreachable, Answer: unavailable(posting.Unresolved, 10*time.Second)},
		{Is: storage.ErrInvalidID, Answer: api.Error{Status: http.StatusBadRequest, Message: "after is not an id of this mailbox"}},
		{Is: storage.ErrFull, Answer: tooMany(posting.MailboxFull)},
		{Is: storage.ErrTooManyChallenges, Answer: tooMany(storage.ErrTooManyChallenges.Error())},
		{Is: storage.ErrDiskFull, Answer: unavailable(storage.ErrDiskFull.Error(), time.Minute)},
		{Is: storage.ErrMemoryFull, Answer: unavailable(storage.ErrMemoryFull.Error(), time.Minute)},
		{Is: storage.ErrReopening, Answer: unavailable(storage.ErrReopening.Error(), 10*time.Second)},
		{Is: storage.ErrBroken, Answer: unavailable(storage.ErrBroken.Error(), time.Minute)},
		{Is: storage.ErrDamaged, Answer: unavailable(storage.ErrDamaged.Error(), 10*time.Minute)},
		{Is: storage.ErrNotReplicated, Answer: unavailable(storage.ErrNotReplicated.Error(), 10*time.Second)},
		{Is: storage.ErrNotAnswering, Answer: unavailable(storage.ErrNotAnswering.Error(), time.Minute)},
		{Is: storage.ErrUnavailable, Answer: unavailable(storage.ErrUnavailable.Error(), 10*time.Second)},
		{Is: storage.ErrClosed, Answer: unavailable(storage.ErrClosed.Error(), 10*time.Second)},
		{Is: membudget.ErrBusy, Answer: unavailable(membudget.ErrBusy.Error(), api.MemoryRetryAfter)},
		{Is: egress.ErrNotHTTPS, Answer: api.Error{Status: http.StatusBadRequest, Message: egress.ErrNotHTTPS.Error()}},
		{Is: egress.ErrEndpoint, Answer: api.Error{Status: http.StatusBadRequest}},
		{Is: outbound.ErrBusy, Answer: unavailable(outbound.ErrBusy.Error(), 10*time.Second)},
		{Is: outbound.ErrStopping, Answer: unavailable(outbound.ErrStopping.Error(), 10*time.Second)},
		{Is: subscription.ErrURL, Answer: api.Error{Status: http.StatusBadRequest, Message: subscription.ErrURL.Error()}},
		{Is: subscription.ErrCode, Answer: api.Error{Status: http.StatusBadRequest, Message: subscription.ErrCode.Error()}},
		{Is: subscription.ErrFull, Answer: tooMany(subscription.ErrFull.Error())},
		{Is: subscription.ErrBusy, Answer: unavailable(subscription.ErrBusy.Error(), time.Minute)},
		{Is: subscription.ErrTooOften, Answer: api.Error{Status: http.StatusTooManyRequests, Message: subscription.ErrTooOften.Error(), RetryAfter: 10 * time.Minute}},
		{Is: storage.ErrGone, Answer: unavailable("the mailbox changed while it was read", time.Second)},
	}
}

func badRequest(message string) *api.Error {
	return &api.Error{Status: http.StatusBadRequest, Message: message}
}

func tooMany(message string) api.Error {
	return api.Error{Status: http.StatusTooManyRequests, Message: message, RetryAfter: time.Minute}
}

func unavailable(message string, retryAfter time.Duration) api.Error {
	return api.Error{Status: http.StatusServiceUnavailable, Message: message, RetryAfter: retryAfter}
}
