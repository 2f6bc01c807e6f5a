package pull

import (
	"errors"

	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/fetch"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/keyring"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// inspector is the plan.Inspector of a Pull. It decrypts saved requests, and applies their hooks to them.
type inspector struct {
	key     seal.Key
	journal *journal.Journal
	base    string        // URL of the relay
	hooks   *hookList     // only the goroutine of Run may read it
	keys    *keyring.Ring // the same holds for it
	targets func(to string) (Handler, error)
}

// open decrypts the request of a delivery, which it reads from the journal if necessary. It also returns the path below the
// hook, as the sender wrote it.
func (in *inspector) open(e journal.Entry) (r webhook.Request, path string, err error) {
	sealed := e.Sealed
	if sealed == nil {
		if sealed, err = in.journal.Sealed(e.Number); err != nil {
			return r, "", err
		}
	}
	return fetch.Open(in.key, e.ID, e.Received, e.HookHash, sealed)
}

func (in *inspector) Request(e journal.Entry) webhook.Request {
	r, _, _ := in.open(e) // the delivery is set aside when its turn comes
	return r
}

func (in *inspector) Filter(e journal.Entry) plan.Filtered {
	r, _, err := in.open(e)
	if err != nil {
		return plan.Filtered{}
	}
	return in.hooks.of(e).runFilter(r)
}

func (in *inspector) Verify(e journal.Entry) (identity.Identity, error) {
	r, path, err := in.open(e)
	if err != nil {
		return identity.Identity{}, err
	}
	hook := in.hooks.of(e)
	id, err := in.verify(hook, r, path, receiptOf(e))
	if errors.Is(err, signature.ErrNoKeys) { // only the owner's replay or change of the hook comes here
		in.keys.Await(hook.keySets())
		id, err = in.verify(hook, r, path, receiptOf(e))
	}
	if err != nil {
		return identity.Identity{}, err
	}
	return id.WithContent(hook.forIdentity(), &e, path, r), nil
}

func (in *inspector) Kind(to string) plan.Kind {
	handler, err := in.targets(to)
	if err != nil {
		return plan.Missing
	}
	if _, isScript := handler.(script); isScript {
		return plan.Script
	}
	return plan.URL
}
