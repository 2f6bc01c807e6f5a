package guide

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
)

// finish prints the addresses, and runs doctor.
func (d *dialogue) finish(ctx context.Context) error {
	s, err := d.machine.State(ctx)
	if err != nil {
		return err
	}
	d.heading("The address for your friends")
	d.showRelay(s)
	if s.isAddressed() {
		d.showCode("Your DID, to which friends write with holdmail send:", string(s.identity.id))
	}
	d.showEarlierMail(s)
	d.heading("Is everything all right?")
	if err := d.step(ctx, "doctor"); !errors.Is(err, errFailed) {
		return err
	}
	return errors.New("the set-up is saved, but doctor has found a problem: see above")
}

func (d *dialogue) showRelay(s state) {
	address := s.anyAddress()
	d.showCode("The relay, for those who get their mail here:", address)
	switch status.KindOf(address) {
	case status.ThisMachine:
		d.say("Only this machine can reach that address. Run this again to choose another.")
	case status.LocalNetwork:
		d.say("Only your own network can reach that address.")
	}
	d.say("Each of them runs: holdmail identity new --relay %s", address)
	if s.closed {
		d.say("Then add their DID to the list: %s", d.machine.Line(command{args: []string{"mailbox", "allow", "DID"}}))
	}
}

func (d *dialogue) showCode(title, text string) {
	d.say("\n%s\n\n    %s\n", title, text)
	if code, err := cli.DrawQR(text); err == nil { // a text that is too long for a code is still shown
		fmt.Fprintln(d.out, code)
	}
}

// showEarlierMail says how to read the mail that holdmail read alone would miss. The commands name the relay, because
// the address in an earlier DID may have stopped working.
func (d *dialogue) showEarlierMail(s state) {
	read := func(args ...string) string {
		return d.machine.Line(command{args: append([]string{"read", "--relay", s.anyAddress()}, args...), asUser: true})
	}
	for _, old := range s.earlier {
		if old.relay() != "" {
			d.say("To read mail for your earlier identity: %s", read("--identity", old.file))
		}
	}
	if own := s.identity.relay(); own != "" && !s.isAddressed() && s.address() != "" {
		d.say("Your DID leads to %s. To read its mail at this relay: %s", own, read())
	}
}
