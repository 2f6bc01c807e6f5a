package identitycmd

import (
	"cmp"
	"context"
	"errors"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
)

// identityAnnounce tells contacts that an identity has replaced another.
type identityAnnounce struct {
	Names []string `arg:"" optional:"" name:"name" help:"The contacts to tell."`
	All   bool     `help:"Tell all contacts with whom the old identity has exchanged messages, and list the others."`
	From  string   `placeholder:"FILE" help:"File of the old identity; the default is the one that \"holdmail identity new --replace\" has kept."`
	File  string   `placeholder:"FILE" help:"The same as --identity."`
	sending.DeliveryFlags
}

func (a identityAnnounce) Validate() error {
	switch {
	case a.All == (len(a.Names) > 0):
		return errors.New("want either the names of contacts, or --all")
	case a.File != "" && a.Identity != "":
		return errors.New("want either --file or --identity")
	}
	return a.DeliveryFlags.Validate()
}

// Run prints a line for each contact once their relay has the letter.
func (a identityAnnounce) Run(ctx context.Context) error {
	a.Identity = cmp.Or(a.Identity, a.File)
	a.Notify = notice.Print
	return sending.Announcement{Names: a.Names, All: a.All, From: a.From, DeliveryFlags: a.DeliveryFlags}.Send(cli.ShowTransfers(ctx))
}
