package guide

import (
	"context"
	"fmt"
	"time"

	"github.com/holdmail/holdmail/appliance/config"
)

const (
	ownerTTL   = "HOLDMAIL_OWNER_TTL"
	messageTTL = "ARCHON_DIDCOMM_MESSAGE_TTL_MS"

	uploadLimit  = "ARCHON_DIDCOMM_UPLOAD_LIMIT"
	mailboxLimit = "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES"
	totalLimit   = "ARCHON_DIDCOMM_MAX_TOTAL_BYTES"
	memoryLimit  = "HOLDMAIL_MEMORY_BUDGET"
	sourceLimit  = "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES"
	commonLimit  = "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES"

	mib = 1 << 20

	// photoUpload holds a file of 10 MiB, which grows to 17.8 MiB: it is in base64 in the message, and the encrypted
	// message is in base64 again.
	photoUpload = 20 * mib
	photoMemory = 96 * mib // for two uploads of photoUpload at once

	sourceBudget    = 64 * mib         // pays for three uploads of photoUpload at once
	commonBudget    = 2 * sourceBudget // a quarter of it is reserved for small senders
	maxSourceBudget = familyTotal / 8  // the share of one network in the largest offer

	// Mail gets one of diskParts of the free disk: the database can take 2.2 times its mail, and an upgrade copies it.
	diskParts   = 5
	totalStep   = 64 * mib
	familyTotal = 2048 * mib
	total32Bit  = 384 * mib // the database of a 32-bit system stops growing at 1 GiB
)

// offer is a proposal of limits. It changes no setting to which the owner has given a value.
type offer struct {
	state          // with the proposed limits
	set   []string // as NAME=VALUE
}

// lifetime offers to keep the mail of listed owners for longer than a holiday.
func (d *dialogue) lifetime(ctx context.Context, s state) error {
	if s.list.Len() == 0 || s.isSet(ownerTTL) || s.isSet(messageTTL) {
		return nil
	}
	d.heading("How long does mail wait?")
	d.say("Mail that nobody fetches is deleted after %s, and its sender is not told.", timeSpan(s.MessageTTL))
	if yes, err := d.confirm(ctx, "Keep new mail for the listed owners for 90 days?", d.start.list.Len() == 0); !yes {
		return err
	}
	return d.step(ctx, "config", "set", ownerTTL+"=90d")
}

// room offers room for large files to a closed relay, and to a user on the list of an open one.
func (d *dialogue) room(ctx context.Context, s state) error {
	o := roomOffer(s)
	isOwner := s.closed || s.list.Names(s.identity.id)
	if !isOwner || len(o.set) == 0 {
		return nil
	}
	d.heading("Room for scans, albums and videos")
	const row = "%-32s%12s%12s"
	d.say(row, "", "current", "offered")
	d.say(row, "a friend can send in the form", fileSize(s.formBytes()), fileSize(o.formBytes()))
	d.say(row, "one mailbox", size(s.Caps.RecipientBytes), size(o.Caps.RecipientBytes))
	d.say(row, "all mail", size(s.Caps.TotalBytes), size(o.Caps.TotalBytes))
	if s.RateLimit {
		d.say(row, "the rate limit for one sender", size(s.DepositPerSource), size(o.DepositPerSource))
	}
	if s.freeBytes >= 0 {
		d.say("The disk has %s free.", size(s.freeBytes))
	}
	d.say("Each backup can be as large as all mail.")
	if !s.closed {
		d.say("The relay is open, so strangers can use this room too.")
	}
	return d.propose(ctx, o, "Use the offered limits?", d.closesNew && s.closed)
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
	d.say("An envelope holds %s of files, and a larger one would hold %s.", fileSize(s.envelopeBytes()), fileSize(o.envelopeBytes()))
	d.say("If a proxy is in front of the relay, it must then accept uploads of %s.", size(o.UploadLimit))
	return d.propose(ctx, o, "Allow the larger envelope?", false)
}

// propose asks whether to accept an offer, and sets its limits.
func (d *dialogue) propose(ctx context.Context, o offer, question string, usual bool) error {
	if yes, err := d.confirm(ctx, question, usual); !yes {
		return err
	}
	return d.step(ctx, append([]string{"config", "set"}, o.set...)...)
}

func roomOffer(s state) offer {
	o := offer{state: s}
	if s.isDiskFull() {
		return o
	}
	o.fitTotal()
	o.raise(mailboxLimit, &o.Caps.RecipientBytes, o.Caps.TotalBytes/2)
	if o.RateLimit {
		o.raiseBudgets()
	}
	return o
}

func envelopeOffer(s state) offer {
	o := offer{state: s}
	if s.isDiskFull() || !s.hasRoomForPhoto() {
		return o
	}
	o.raise(uploadLimit, &o.UploadLimit, photoUpload)
	if o.UploadLimit > s.UploadLimit && config.MinMemory(o.Config) <= photoMemory {
		o.raise(memoryLimit, &o.MemoryBudget, photoMemory)
	}
	return o
}

// isDiskFull reports whether the part of the disk that mail gets is too small for one photo.
func (s state) isDiskFull() bool {
	return s.freeBytes >= 0 && s.freeBytes < diskParts*photoUpload+s.DiskFloor
}

// fitTotal fits the cap of all mail to the disk. The cap stays if the new one would leave too little room for the mail
// that waits, or for a mailbox.
func (o *offer) fitTotal() {
	total := min(max(o.freeBytes/diskParts/totalStep, 1)*totalStep, familyTotal)
	if o.is32Bit {
		total = min(total, total32Bit)
	}
	if o.freeBytes >= 0 && !o.isSet(totalLimit) && total != o.Caps.TotalBytes && total >= max(2*o.running.Store.Bytes, o.Caps.RecipientBytes) {
		o.change(totalLimit, &o.Caps.TotalBytes, total)
	}
}

// hasRoomForPhoto reports whether the mailbox and the memory budget allow photoUpload.
func (s state) hasRoomForPhoto() bool {
	c := s.Config
	c.UploadLimit = photoUpload
	hasMemory := !s.isSet(memoryLimit) || c.MemoryBudget >= config.MinMemory(c)
	return hasMemory && c.Caps.RecipientBytes >= photoUpload
}

// senderBudget returns the budget for one sender's deposits that suits the relay. It pays for several photos in a row.
// On a closed relay it also pays for the largest message of the form, up to maxSourceBudget.
func (s state) senderBudget() int64 {
	if !s.closed {
		return sourceBudget
	}
	return min(max(s.networkShare(), sourceBudget), maxSourceBudget)
}

// raiseBudgets offers senderBudget. The common budget is larger, so that one sender does not reach its reserved quarter.
func (o *offer) raiseBudgets() {
	source := o.senderBudget()
	if o.isSet(sourceLimit) {
		source = min(source, o.DepositPerSource)
	}
	o.raise(commonLimit, &o.DepositGlobal, max(source*3/2, commonBudget))
	o.raise(sourceLimit, &o.DepositPerSource, min(source, o.DepositGlobal))
	if o.OnionName != "" || o.Onion.Listen != "" {
		o.raise("HOLDMAIL_ONION_DEPOSIT_GLOBAL_BYTES", &o.Onion.DepositGlobal, commonBudget)
	}
}

// raise raises a limit to whole MiB, if it is a lower default.
func (o *offer) raise(name string, limit *int64, bytes int64) {
	bytes -= bytes % mib
	if !o.isSet(name) && *limit < bytes {
		o.change(name, limit, bytes)
	}
}

func (o *offer) change(name string, limit *int64, bytes int64) {
	*limit = bytes
	o.set = append(o.set, fmt.Sprintf("%s=%dmb", name, bytes/mib))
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
