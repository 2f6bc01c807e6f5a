// Package fetchcmd has the command fetch, which downloads envelopes for a script.
//
// It opens no envelope.
package fetchcmd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
)

// Fetch fetches the mail of an identity.
type Fetch struct {
	wallet.OwnerFlags
	Relay []string         `sep:"none" placeholder:"URL" relay:"" help:"URL of a relay. Repeat the flag to fetch from several relays at once. The default is the list of \"holdmail identity relays\"."`
	Out   string           `placeholder:"FOLDER" help:"Save each message as a file in this folder, and print its path. Without this flag, each message is printed as a line of JSON; at a terminal it is also saved for \"holdmail read\"."`
	Keep  bool             `help:"Leave the messages at the relay."`
	Wait  flagtype.Seconds `placeholder:"SECONDS" help:"How long to wait for a message if the mailbox is empty, up to 60s; the default is 0."`
}

const maxWait = 60 // seconds

func (f Fetch) Validate() error {
	if f.Wait < 0 || f.Wait > maxWait {
		return errors.New("--wait: want seconds from 0 to 60")
	}
	if f.URL != "" && len(f.Relay) > 0 {
		return errors.New("want either one URL, or --relay before each of several")
	}
	if err := wallet.CheckEnteredRelays(f.Relay); err != nil {
		return err
	}
	return f.OwnerFlags.Validate()
}

// Run fetches and saves all waiting mail.
func (f Fetch) Run(ctx context.Context) error {
	ctx = cli.ShowTransfers(ctx)
	relays, pickups, err := f.pickups(ctx)
	if err != nil {
		return err
	}
	// With --keep or --archive, messages are meant to be fetched again, so no history filters them.
	remembers := len(relays) > 0 && !f.Keep && !f.Archive
	if f.Out == "" {
		var history *pickup.History
		if remembers && len(relays) > 1 {
			if folder := f.printedFolder(); folder != nil {
				defer folder.Close()
				history, _ = folder.History()
			}
		}
		return f.run(ctx, relays, pickups, printedLines{jsonLines{out: os.Stdout}}, history)
	}
	folder, err := f.openOut()
	if err != nil {
		return cli.CallError(err)
	}
	var history *pickup.History
	if remembers {
		history, err = folder.History()
	}
	if err == nil {
		err = f.run(ctx, relays, pickups, folder, history)
	}
	return cmp.Or(err, folder.Close())
}

// printedFolder opens the folder for the history of printed messages, whose copies another relay may get later. It returns nil if
// the folder cannot be used, or would be another user's. Such a copy is then printed again, with the same id.
func (f Fetch) printedFolder() *pickup.Folder {
	file, _ := wallet.IdentityFile(f.Identity) // it has been opened
	if !isOwnMail(file) {
		return nil
	}
	folder, _ := pickup.OpenFolder(filepath.Join(wallet.MailOf(file), "printed"), io.Discard)
	return folder
}

// printedLines prints messages where the progress of their transfer may be shown.
type printedLines struct{ jsonLines }

// Save implements pickup.Store.
func (l printedLines) Save(m client.Message) error {
	defer cli.HideTransfers()()
	return l.jsonLines.Save(m)
}

// pickups returns a Pickup for each relay of a list: the --relay flags, or else the identity's
// list. With neither, or with a URL, it returns a Pickup for one relay and no list.
func (f Fetch) pickups(ctx context.Context) (relays []string, pickups []pickup.Pickup, err error) {
	owner, err := wallet.OpenIdentity(f.Identity, notice.Print)
	if err != nil {
		return nil, nil, err
	}
	relays = f.Relay
	if len(relays) == 0 && f.URL == "" {
		relays = wallet.RelaysOf(owner)
	}
	if len(relays) > 0 {
		pickups, err = f.FromEach(ctx, owner, relays)
	} else {
		pickups = make([]pickup.Pickup, 1)
		pickups[0], err = f.Pickup(ctx, owner)
	}
	if err != nil {
		return nil, nil, err
	}
	for i := range pickups {
		pickups[i].Relay = pickups[i].Relay.Eager()
		pickups[i].Wait = time.Duration(f.Wait) * time.Second
		pickups[i].Leave = f.Keep
	}
	return relays, pickups, nil
}

// run saves the mail of all pickups in store.
func (f Fetch) run(ctx context.Context, relays []string, pickups []pickup.Pickup, store pickup.Store, history *pickup.History) error {
	again := "fetch"
	if f.Keep {
		again = ""
	}
	if len(relays) > 0 {
		store = pickup.NewOnce(store, history)
	}
	for i := range pickups {
		pickups[i].Store = store
	}
	if f.Out == "" && !f.Keep && wallet.IsTerminal(os.Stdout) {
		defer f.saveForRead(pickups)()
	}
	if len(relays) == 0 {
		return wallet.ExplainFetch(cli.Interrupted(ctx, pickups[0].Run(ctx)), again)
	}
	errs := wallet.RunPickups(ctx, pickups...)
	for i, err := range errs {
		errs[i] = wallet.ExplainFetch(err, again)
	}
	return cli.Interrupted(ctx, wallet.JoinErrors(relays, errs, "fetch", len(f.Relay) > 0))
}
