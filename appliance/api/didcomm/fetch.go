package didcomm

import (
	"iter"
	"net/http"

	"github.com/holdmail/holdmail/appliance/auth"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/mailbox"
	"github.com/holdmail/holdmail/appliance/ownstack"
	"github.com/holdmail/holdmail/appliance/request"
	"github.com/holdmail/holdmail/storage"
)

// fetch lists the messages of the client, oldest first. If the mailbox is empty and the
// client requests it, fetch waits for the next message.
func (a *API) fetch(w http.ResponseWriter, r *http.Request) error {
	var q query
	// Verifying a signature needs a large stack. On the request's own goroutine, that
	// memory would stay in use during the wait.
	err := ownstack.Run(func() (err error) {
		q, err = a.readQuery(r)
		return err
	})
	if err != nil {
		return err
	}
	memory := request.Of(r).Memory
	memory.FreeAll() // q does not refer to the request body
	if q.page.wait > 0 {
		if err := a.Mailbox.Await(r.Context(), q.owner, q.page.after, q.page.wait, limits(a.WaitLimits, r)...); err != nil {
			return err
		}
	}
	if err := memory.Reserve(listMemory); err != nil {
		return err
	}
	losses := a.lossesOf(r.Context(), q.losses, q.owner)
	return a.list(w, losses, a.messages(r, q), q.page, a.nextChallenge(r, q.next, q.proof, q.owner))
}

// messages returns the messages for q. If q has waited, its proof is verified again before the
// first message: the owner may have replaced a stolen key in the meantime.
func (a *API) messages(r *http.Request, q query) iter.Seq2[storage.Message, error] {
	fetch := a.Mailbox.Fetch
	if q.archive {
		fetch = a.Mailbox.FetchArchive
	}
	ctx := r.Context()
	if q.peek {
		ctx = mailbox.AsPeek(ctx)
	}
	messages := fetch(ctx, q.owner, q.page.after)
	if q.page.wait == 0 {
		return messages
	}
	return checkedFirst(messages, func() error {
		return ownstack.Run(func() error {
			_, err := a.Verifier.Verify(r.Context(), q.proof)
			return err
		})
	})
}

// checkedFirst yields messages if check returns nil, and otherwise its error. It calls
// check only if there is a message.
func checkedFirst(messages iter.Seq2[storage.Message, error], check func() error) iter.Seq2[storage.Message, error] {
	return func(yield func(storage.Message, error) bool) {
		checked := false
		for m, err := range messages {
			if err == nil && !checked {
				err, checked = check(), true
			}
			if !yield(m, err) || err != nil {
				return
			}
		}
	}
}

// query is a fetch request after its proof was verified.
type query struct {
	owner   did.ID
	proof   auth.Redeemed
	page    page
	next    bool // the client requests a challenge for its next call
	archive bool // the client requests its archive, which it cannot wait for
	peek    bool // the mail stays unread
	losses  bool // the client requests the counts of its losses
}

// readQuery reads a fetch request and verifies its proof.
func (a *API) readQuery(r *http.Request) (q query, err error) {
	s, redeemed, err := a.readSigned(r, signedRequestLimit)
	if err != nil {
		return query{}, err
	}
	q.proof = redeemed
	if q.next, err = s.wantsNext(); err != nil {
		return query{}, err
	}
	if q.page, err = s.page(); err != nil {
		return query{}, err
	}
	if q.archive, err = s.wantsArchive(); err != nil {
		return query{}, err
	}
	if q.losses, err = s.wantsLosses(); err != nil {
		return query{}, err
	}
	if q.peek, err = parseBool(s.peek, "peek"); err != nil {
		return query{}, err
	}
	if q.archive {
		q.page.wait = 0
	}
	if q.owner, err = a.Verifier.Verify(r.Context(), redeemed); err != nil {
		return query{}, err
	}
	return q, nil
}
