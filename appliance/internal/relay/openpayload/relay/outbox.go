package relay

import (
	"context"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/deliver"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch/services"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

// Poster is the part of deliver.Service that this package calls.
type Poster interface {
	Post(ctx context.Context, to safehttp.Endpoint, m safehttp.Message, limits ...quota.Limit) error
}

// Outbox lets package dispatch send parcels on. It takes a whole parcel for one envelope.
func Outbox(parcels *parcel.Store, places *services.Directory, poster Poster) dispatch.Outbox {
	o := outbox{parcels, places, poster}
	return dispatch.Outbox{Notes: o, Directory: o, Sender: o, Arrived: func([]string) {}}
}

type outbox struct {
	*parcel.Store
	*services.Directory
	poster Poster
}

// Settle implements dispatch.Notes.
func (o outbox) Settle(ctx context.Context, id string, s storage.Settlement) ([][]string, error) {
	p := parcel.Progress{From: s.From, Note: s.Note, ExtraOutbox: s.Extras != nil}
	for _, e := range s.Add {
		shelf := openpayload.Cache
		if strings.HasPrefix(e.Recipients[0], mailbox.ArchiveOf("")) {
			shelf, p.ExtraArchive = openpayload.Archive, e.Extras != nil
		}
		p.Shelves = append(p.Shelves, shelf)
		if e.Note != nil {
			p.DeadLetter = e.Note
		}
	}
	return nil, o.Advance(ctx, id, p)
}

// Locate implements dispatch.Directory.
func (o outbox) Locate(ctx context.Context, t policy.Target, step string) (services.Place, error) {
	if t.ServiceDID == atURL {
		return o.At(strings.TrimSuffix(t.ServiceID, "#"+step))
	}
	return o.Directory.Locate(ctx, t, step)
}

// Load implements dispatch.Sender. A parcel moves to a shelf without being read.
func (outbox) Load(_ context.Context, _ deliver.Stored, use func([]byte) error, _ ...quota.Limit) error {
	return use(nil)
}
