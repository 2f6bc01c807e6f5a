package relaycmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/flagtype"
	"github.com/holdmail/holdmail/appliance/internal/monitor/control"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
)

// OpenPayloadCommands are the sub-commands of holdmail openpayload.
type OpenPayloadCommands struct {
	List    listDIDs        `cmd:"" help:"Print each DID with its state and its aliases."`
	Remove  removeDID       `cmd:"" help:"Remove a DID with its aliases, personas and messages. Anyone can then register it."`
	Token   liveToken       `cmd:"" help:"Print a new token with which a DID receives messages by WebSocket. Its previous token is no longer valid."`
	Persona personaCommands `cmd:"" help:"List, add and remove the personas of the directory."`
}

// listDIDs prints the directory.
type listDIDs struct{ relaycli.RelaySocket }

// Run prints one line for each DID.
func (l listDIDs) Run(ctx context.Context) error {
	return printAnswer(ctx, l.RelaySocket, control.DIDs)
}

// removeDID removes a DID from the directory.
type removeDID struct {
	DID string `arg:"" name:"did" did:"" help:"The DID."`
	relaycli.RelaySocket
}

// Run prints nothing.
func (r removeDID) Run(ctx context.Context) error {
	return printAnswer(ctx, r.RelaySocket, func(ctx context.Context, socket string) (string, error) {
		return "", control.RemoveDID(ctx, socket, r.DID)
	})
}

// liveToken makes a token for live receive.
type liveToken struct {
	DID string `arg:"" name:"did" did:"" help:"The DID."`
	relaycli.RelaySocket
}

// Run prints the token.
func (l liveToken) Run(ctx context.Context) error {
	return printAnswer(ctx, l.RelaySocket, func(ctx context.Context, socket string) (string, error) {
		return control.NewToken(ctx, socket, l.DID)
	})
}

// printAnswer prints the answer of the relay to a call.
func printAnswer(ctx context.Context, s relaycli.RelaySocket, call func(ctx context.Context, socket string) (string, error)) error {
	text, err := relaycli.AskRelay(ctx, s.Sockets(), call)
	if err != nil {
		return cli.Interrupted(ctx, err)
	}
	_, err = fmt.Print(terminal.Text(text))
	return err
}

// personaCommands are the sub-commands of holdmail openpayload persona.
type personaCommands struct {
	List   listPersonas  `cmd:"" help:"Print each persona with its state, its operator and its expiry."`
	Add    addPersona    `cmd:"" help:"Give a DNS persona to a DID without a TXT record, or renew it. Any other DID loses it."`
	Remove removePersona `cmd:"" help:"Remove a persona. Its name can then be registered again."`
}

// listPersonas prints the personas of the directory.
type listPersonas struct{ relaycli.RelaySocket }

// Run prints one line for each persona.
func (l listPersonas) Run(ctx context.Context) error {
	return printAnswer(ctx, l.RelaySocket, control.PersonaLines)
}

// addPersona adds or renews a DNS persona.
type addPersona struct {
	Name string        `arg:"" name:"name" help:"The domain name, such as example.com."`
	DID  string        `arg:"" name:"did" did:"" help:"The DID that operates the persona."`
	Days flagtype.Days `default:"365" placeholder:"DAYS" help:"Days until the persona expires, or a duration such as 52w. The default is ${default}."`
	relaycli.RelaySocket
}

// personaDay is the unit in which the directory counts the lifetime of a persona.
const personaDay = flagtype.Days(24 * time.Hour)

// Validate rejects a fraction of a day, and a malformed DID.
func (a addPersona) Validate() error {
	if a.Days%personaDay != 0 {
		return errors.New("--days: want a whole number of days")
	}
	return did.ID(a.DID).CheckForm()
}

// Run prints nothing.
func (a addPersona) Run(ctx context.Context) error {
	return printAnswer(ctx, a.RelaySocket, func(ctx context.Context, socket string) (string, error) {
		return "", control.EnterPersona(ctx, socket, a.Name, a.DID, int(a.Days/personaDay))
	})
}

// removePersona removes a persona from the directory.
type removePersona struct {
	Name string `arg:"" name:"name" help:"The name of the persona."`
	relaycli.RelaySocket
}

// Run prints nothing.
func (r removePersona) Run(ctx context.Context) error {
	return printAnswer(ctx, r.RelaySocket, func(ctx context.Context, socket string) (string, error) {
		return "", control.RemovePersona(ctx, socket, r.Name)
	})
}
