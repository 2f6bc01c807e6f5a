package model

import (
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/relay"
)

// connect makes what carries out the policies, and lets the other parts of a relay call it.
func (r *node) connect(o dispatch.Options, mail *mailbox.Service, payload *relay.Service) {
	o.Rows = r.store.Rows()
	r.dispatch = dispatch.New(o)
	mail.Policies, payload.Policies = r.dispatch, r.dispatch
	mail.Followup, payload.Followup = r.dispatch, r.dispatch
	mail.StepsLeftOut, payload.StepsLeftOut = r.dispatch.StepsLeftOut, r.dispatch.StepsLeftOut
	r.parcels.Skipped, r.proofs.HasUnlisted = r.dispatch.Skipped, r.parcels.HasUnlisted
}
