package walletcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/pickup"
	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/status"
)

// MailboxShow lists the messages of an identity.
type MailboxShow struct {
	wallet.OwnerFlags `set:"maxMessages=10000000"`
}

// Run prints one line for each message, and leaves them at the relay. It then warns of losses.
func (s MailboxShow) Run(ctx context.Context) error {
	p, err := s.Open(ctx)
	if err != nil {
		return err
	}
	onlyList(&p)
	p.Store = messageList{os.Stdout, p.Owner.DID()}
	var losses status.Losses
	p.Relay = p.Relay.WithLosses(func(l status.Losses) { losses = l })
	err = p.Run(ctx)
	wallet.WarnOfLosses("this relay", losses)
	return wallet.ExplainFetch(cli.Interrupted(ctx, err), "")
}

// onlyList prepares p for a Store that keeps no envelope. The mail stays unread at the relay. One message is in memory
// at a time, so the size limit applies to that and not to the answer.
func onlyList(p *pickup.Pickup) {
	p.Leave, p.Relay.Peek = true, true
	p.Relay.MaxEnvelope = p.Relay.MaxAnswer
	p.Relay.MaxAnswer = math.MaxInt64 - 1
}

// messageList is a pickup.Store that prints what is known of a message, and does not keep it.
type messageList struct {
	out   io.Writer
	owner did.ID
}

// Save prints the id, the size in bytes, the age, and the ids of the owner's keys that the
// message is encrypted for, without the DID.
func (l messageList) Save(m client.Message) error {
	since := "-"
	if !m.Received.IsZero() {
		since = cli.Age(time.Since(m.Received)).String()
	}
	keys := m.KeyIDs(l.owner)
	for i, id := range keys {
		keys[i] = terminal.Line(cmp.Or(strings.TrimPrefix(id, string(l.owner)), id))
	}
	_, err := fmt.Fprintf(l.out, "%s %8d %4s %s\n", m.ID, len(m.Envelope), since, cmp.Or(strings.Join(keys, " "), "-"))
	return err
}

// Sync implements pickup.Store.
func (messageList) Sync() error { return nil }
