package relaycmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/appliance/internal/relay/server"
)

// mailboxList prints the list.
type mailboxList struct{ listFlags }

// Run prints the file as it is, with its comments. At a terminal it describes each owner instead, unless --file names a
// list that may belong to another relay.
func (l mailboxList) Run(ctx context.Context) error {
	path, err := l.path()
	if err != nil {
		return err
	}
	text, err := owners.ReadFile(path)
	if err != nil {
		return cli.AsRoot(err)
	}
	for _, warning := range owners.Warnings(text) {
		cli.Warn("%s: %s", path, warning)
	}
	list, errList := owners.Parse(text)
	if !cli.IsTerminal(os.Stdout) || l.File != "" || errList != nil {
		_, err := os.Stdout.Write(text)
		return err
	}
	loaded, err := l.Installation().Load()
	if err != nil {
		return err
	}
	waiting, errWaiting := relaycli.AskRelay(ctx, l.Installation().Sockets(), control.WaitingBytes)
	file, _ := callerContacts()
	friends, _ := contacts.Read(file) // they only add names
	for id, remark := range owners.InOrder(text) {
		friend, _ := friends.Of(id)
		parts := []string{cmp.Or(friend.Name, list.NameOf(id), remark, "(no name)")}
		if name := list.NameOf(id); name != "" {
			links, _ := server.ShortLinks(loaded.Config, id, name) // config check says why there is none
			parts = append(parts, cmp.Or(strings.Join(links, " or "), "/to/"+name+" leads nowhere"))
		}
		if errWaiting == nil {
			parts = append(parts, waitingText(waiting[string(id.Canonical())]))
		}
		if list.URL(string(id.Canonical())) != "" {
			parts = append(parts, "notified")
		}
		fmt.Printf("%s\n%s\n\n", terminal.Line(strings.Join(parts, "   ")), terminal.Line(string(id)))
	}
	if list.Keeps("did:example:stranger") {
		fmt.Println("The list has *, so the relay also keeps mail for everybody else.")
	} else if list.Len() == 0 {
		fmt.Println("The list is empty, so the relay keeps mail for nobody.")
	}
	if errWaiting != nil {
		cli.Warn("the waiting mail is unknown: %v", errWaiting)
	}
	return nil
}

func waitingText(bytes int64) string {
	if bytes == 0 {
		return "nothing waits"
	}
	return spelling.SizeText(bytes) + " waiting"
}
