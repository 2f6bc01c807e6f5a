package guide

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/transport"
	"github.com/holdmail/holdmail/appliance/status"
)

// prove sends the largest envelope through the public URL, where a proxy may refuse it. tor --write tests an onion address.
func (d *dialogue) prove(ctx context.Context, s state) error {
	if s.PublicURL == "" || status.KindOf(s.PublicURL) == status.Onion || d.needsRestart(s) {
		return nil
	}
	d.heading("Does the largest message arrive?")
	err := d.proveAt(ctx, s.Endpoint())
	d.refused = err != nil
	if err != nil {
		return err
	}
	for _, endpoint := range s.FurtherEndpoints() {
		if err := d.proveAt(ctx, endpoint); errors.Is(err, errLeft) { // doctor reports another failure, and how to end that name
			return err
		}
	}
	return nil
}

// needsRestart reports whether a test would reach a relay that is stopped, or has the settings from before the dialogue.
func (d *dialogue) needsRestart(s state) bool {
	return s.inContainer && (d.changed || s.running.Time.IsZero())
}

func (d *dialogue) proveAt(ctx context.Context, endpoint string) error {
	test := command{args: []string{"selftest", "--largest", endpoint}, asUser: true}
	if !d.machine.Connects(ctx, endpoint) { // doctor says why, and decides whether that is a problem
		d.say("That cannot be tested from here: this machine gets no connection to %s.", endpoint)
		d.say("Some routers do not let a machine reach its own public address. Run this in another network: %s", d.machine.Line(test))
		return nil
	}
	return d.call(ctx, test)
}

// finish prints the address, runs doctor, and ends with the lines for a friend.
func (d *dialogue) finish(ctx context.Context) error {
	s, err := d.machine.State(ctx)
	if err != nil {
		return err
	}
	d.showAddress(s)
	if d.needsRestart(s) {
		d.showInvitation(s)
		d.heading("One step is left")
		d.say("Restart the container, as with docker compose restart. Then run this set-up again, and skip each question: it tests the relay.")
		return nil
	}
	d.heading("Is everything all right?")
	err = d.runDoctor(ctx)
	if errors.Is(err, errLeft) {
		return err
	}
	d.showInvitation(s)
	switch {
	case d.refused:
		return errors.New("the set-up is saved, but the test of the public URL has failed: see above")
	case err != nil:
		return errors.New("the set-up is saved, but doctor has found a problem: see above")
	}
	return nil
}

// runDoctor checks the relay, and the user's pull if it calls this relay. Under sudo, doctor does not see a user's service.
func (d *dialogue) runDoctor(ctx context.Context) error {
	err := d.step(ctx, "doctor")
	if !d.pulledHere || errors.Is(err, errLeft) {
		return err
	}
	return errors.Join(err, d.call(ctx, command{args: []string{"doctor", "home"}, asUser: true}))
}

// programURL is the page that says how to get the program on each system.
const programURL = "https://github.com/holdmail/holdmail/blob/main/docs/desktops.md"

// showInvitation prints the link to the form, and three commands with which a friend gets an address here, and writes a first message.
func (d *dialogue) showInvitation(s state) {
	address := s.anyAddress()
	if address.URL == "" {
		return
	}
	d.showLink(s)
	d.showReading(s)
	d.showEarlierMail(s)
	d.showRinging(s)
	if s.identity.hasPhrase && !d.shownPhrase {
		d.say("No backup has your identity. If you have not saved its recovery phrase, run: %s", d.machine.Line(showPhrase))
	}
	d.heading("Three lines for a friend")
	d.say("The program for Linux, macOS and Windows (PowerShell): %s", programURL)
	if address.Kind == status.Onion || transport.IsAtHome(address.URL) {
		d.say("Note that %s.", address.Reach())
	}
	if s.closed {
		d.say("The first line prints your friend's DID. Add it to the list: %s", d.machine.Line(command{args: []string{"mailbox", "allow", "DID"}}))
	}
	d.say("\n    holdmail identity new --relay %s", terminal.ShellWord(address.URL))
	if !s.isAddressed() || s.closed && !s.list.Keeps(s.identity.id) {
		d.say(`    holdmail send "$(holdmail identity show)" "Hello, me"` + "\n    holdmail read")
		return
	}
	name := terminal.ShellWord(cmp.Or(s.userName, "owner"))
	d.say("    holdmail contact add %s %s", name, s.identity.id)
	d.say(`    holdmail send %s "Hello"`, name)
}

// showReading says how large the user's mail can be, how long it waits, and how to read it.
func (d *dialogue) showReading(s state) {
	d.heading("Your mail")
	d.showSizes(s)
	lifetime := s.MessageTTL
	if s.closed || s.list.Names(s.identity.id) {
		lifetime = cmp.Or(s.OwnerTTL, lifetime)
	}
	d.say("New mail waits for %s, and is deleted if nobody has fetched it by then.", timeSpan(lifetime))
	if s.inContainer { // a browser cannot reach its loopback
		d.say("To read it in a browser, bring your identity to your own computer, and run holdmail inbox there: see docs/identity.md#a-second-computer.")
		return
	}
	d.say("To read it in a browser, run: %s", d.machine.Line(command{args: []string{"inbox"}, asUser: true}))
}

// showAddress prints the user's DID, or the relay's address if the user has no DID here. It has the only QR code, unless
// a short link gets that.
func (d *dialogue) showAddress(s state) {
	title, text := "The relay's address", s.anyAddress().URL
	if s.isAddressed() {
		title, text = "Your DID, to which friends write", string(s.identity.id)
	}
	if text == "" {
		return
	}
	d.heading(title)
	d.say("\n    %s", text)
	if s.shortLinks() == nil {
		d.showQR(text)
		d.say("This code is for wallets. It does not open a form in a browser.")
	}
}

func (d *dialogue) showQR(text string) {
	if code, err := cli.DrawQR(text); err == nil { // a text that is too long for a code is still shown
		fmt.Fprintln(d.out, "\n"+code)
	}
}

// showEarlierMail says how to read the mail that holdmail read alone would miss. The commands name the relay, because
// the address in an earlier DID may have stopped working.
func (d *dialogue) showEarlierMail(s state) {
	here := s.anyAddress().URL
	read := func(args ...string) string {
		return d.machine.Line(command{args: append([]string{"read", "--relay", here}, args...), asUser: true})
	}
	for _, old := range s.earlier {
		if old.relay() != "" {
			d.say("To read mail for your earlier identity: %s", read("--identity", old.file))
		}
		for _, endpoint := range wallet.EndpointsIn(old.id) { // a call would show this machine's IP address there
			if !wallet.IsListed(append(s.FurtherEndpoints(), here), endpoint) && status.KindOf(endpoint) != status.ThisMachine {
				d.say("If another relay is at %s, also run that with its URL.", endpoint)
			}
		}
	}
	if own := s.identity.relay(); own != "" && !s.isAddressed() && s.address() != "" {
		d.say("Your DID leads to %s. To read its mail at this relay: %s", own, read())
	}
}

// showRinging says how to ring for the user's mail, if only an earlier identity rings. The stored URL is a secret.
func (d *dialogue) showRinging(s state) {
	if !s.isAddressed() || s.rings(s.identity) || !slices.ContainsFunc(s.earlier, s.rings) {
		return
	}
	d.say("Only mail for an earlier identity rings. This shows its URL: %s", d.machine.Line(command{args: []string{"mailbox", "list"}}))
	d.say("To ring for your present one too: %s", d.machine.Line(command{args: []string{"mailbox", "allow", string(s.identity.id), "--notify", "URL"}}))
}
