package guide

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

const (
	ownerTTL   = "HOLDMAIL_OWNER_TTL"
	messageTTL = "ARCHON_DIDCOMM_MESSAGE_TTL_MS"
)

// lifetime offers to keep the mail of listed owners for longer than a holiday.
func (d *dialogue) lifetime(ctx context.Context, s state) error {
	if s.list.Len() == 0 || s.isSet(ownerTTL) || s.isSet(messageTTL) {
		return nil
	}
	d.heading("How long does mail wait?")
	d.say("Mail that nobody fetches is deleted after %s, and its sender is not told.", timeSpan(s.MessageTTL))
	var why doubt
	if d.start.list.Len() > 0 {
		why = doubt{"the list had owners before this run", "one of them may be away for longer"}
	}
	if yes, err := d.confirmUnless(ctx, "Keep new mail for the listed owners for 90 days?", why); !yes {
		return err
	}
	return d.step(ctx, "config", "set", ownerTTL+"=90d")
}

// room offers room for large files. If a raise of limits with a value is declined, it offers the other changes alone.
func (d *dialogue) room(ctx context.Context, s state) error {
	o := largestOffer(s)
	if !s.isOwnersRelay() || !differs(s, o.state) {
		return nil
	}
	d.heading("Room for scans, albums and videos")
	d.showOffer(s, o)
	if s.freeBytes >= 0 {
		d.say("The disk has %s free.", size(s.freeBytes))
	}
	d.say("Each backup can be as large as all mail.")
	if !s.closed {
		d.say("The relay is open, so strangers can use this room too.")
	}
	yes, err := d.confirmUnless(ctx, "Use the offered limits?", d.doubtAboutRoom(s, o))
	if yes {
		return d.accept(ctx, o)
	}
	rest := roomOffer(s)
	if err != nil || o.raised == nil || !differs(s, rest.state) {
		return err
	}
	d.say("\nThis offer keeps each limit that has a value:")
	d.showOffer(s, rest)
	why := d.doubtAboutRoom(s, rest)
	if why == (doubt{}) && !d.closesNew {
		why = doubt{"you have declined the first offer", "you want this room"}
	}
	if yes, err := d.confirmUnless(ctx, "Use these limits instead?", why); !yes {
		return err
	}
	return d.accept(ctx, rest)
}

// isOwnersRelay reports whether the relay is closed, or has the user on its list.
func (s state) isOwnersRelay() bool { return s.closed || s.list.Names(s.identity.id) }

// doubtAboutRoom lets Enter accept an offer that changes only defaults, after this run has closed the relay.
func (d *dialogue) doubtAboutRoom(s state, o offer) doubt {
	const wanted = "you want room for large files"
	switch {
	case o.raised != nil:
		return doubt{"this raises the value that was set for " + strings.Join(o.raised, " and "), wanted}
	case !s.closed:
		return doubt{"the relay is open", wanted}
	case !d.closes:
		return doubt{"the relay was closed before this run", wanted}
	case o.Caps.TotalBytes < s.Caps.TotalBytes && !d.closesNew:
		return doubt{"this lowers the limit for all mail", wanted + ", and a limit that fits the disk"}
	}
	return doubt{}
}

// row is a line in the table of an offer.
type row struct{ title, value string }

func (s state) rows() []row {
	rows := []row{
		{"a friend can send in the form", cli.FileSize(s.formBytes())},
		{"one mailbox", size(s.Caps.RecipientBytes)},
		{"all mail", size(s.Caps.TotalBytes)},
	}
	if !s.RateLimit {
		return rows
	}
	rows = append(rows, row{"the rate limit for one sender", size(s.DepositPerSource)}, row{"the rate limit for all senders", size(s.DepositGlobal)})
	if s.OnionName != "" {
		rows = append(rows, row{"the rate limit for Tor", size(s.Onion.DepositGlobal)})
	}
	return rows
}

// differs reports whether a table of two states would show a change.
func differs(a, b state) bool { return !slices.Equal(a.rows(), b.rows()) }

func (d *dialogue) showOffer(s state, o offer) {
	const format = "%-32s%12s%12s"
	d.say(format, "", "current", "offered")
	offered := o.rows()
	for i, present := range s.rows() {
		d.say(format, present.title, present.value, offered[i].value)
	}
}

// envelope offers a closed relay an envelope that holds a photo. Enter never accepts it, because a proxy may refuse it.
func (d *dialogue) envelope(ctx context.Context, s state) error {
	o := envelopeOffer(s)
	if !s.closed || len(o.set) == 0 {
		return nil
	}
	d.heading("Larger files from other wallets")
	d.say("The form, holdmail send and the inbox send a large file in parts. Other wallets must fit it into one envelope,")
	d.say("and so must all mail to an address without a form.")
	d.say("An envelope holds %s of files, and a larger one would hold %s.", cli.FileSize(s.envelopeBytes()), cli.FileSize(o.envelopeBytes()))
	d.say("If a proxy is in front of the relay, it must then accept uploads of %s.", size(o.UploadLimit))
	if yes, err := d.confirm(ctx, "Allow the larger envelope?", false); !yes {
		return err
	}
	return d.accept(ctx, o)
}

// accept sets the limits of an offer.
func (d *dialogue) accept(ctx context.Context, o offer) error {
	return d.step(ctx, append([]string{"config", "set"}, o.set...)...)
}

func timeSpan(d time.Duration) string {
	if d < 48*time.Hour {
		return d.String()
	}
	return fmt.Sprintf("%.5g days", d.Hours()/24)
}

func size(bytes int64) string {
	if bytes >= 1024*mib {
		return fmt.Sprintf("%.1f GiB", float64(bytes)/(1024*mib))
	}
	return fmt.Sprintf("%.1f MiB", float64(bytes)/mib)
}
