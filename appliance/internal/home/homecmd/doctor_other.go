//go:build !linux

package homecmd

import (
	"context"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/upgrade"
)

// Run prints the findings in the order in which to act on them. It returns an error if anything is wrong.
func (d Doctor) Run(ctx context.Context, program upgrade.Linked) error {
	if d.What == "relay" {
		return cli.ErrRelayOnly
	}
	return d.Report(ctx, true, nil, program)
}
