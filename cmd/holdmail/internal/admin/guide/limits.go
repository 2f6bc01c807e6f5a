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

	mib = 1 << 20

	// photoUpload holds a file of 10 MiB, which grows to 17.8 MiB: it is in base64 in the message, and the encrypted
	// message is in base64 again.
	photoUpload = 20 * mib
	photoMemory = 96 * mib // for two uploads of photoUpload at once; the form does not retry one that is cut off
	// One network may fill at least a quarter of a mailbox. Of familyMailbox that is three photos, for which sourceBudget pays at once.
	familyMailbox = 256 * mib
	sourceBudget  = 64 * mib
	commonBudget  = 2 * sourceBudget // a quarter of it is reserved for small senders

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

// limits offers a closed relay limits that suit a family.
func (d *dialogue) limits(ctx context.Context, s state) error {
	o := familyLimits(s)
	if !s.closed || len(o.set) == 0 {
		return nil
	}
	d.heading("Limits for a family")
	d.say("%-22s%12s%12s", "", "current", "offered")
	d.say("%-22s%12s%12s", "files in a message", size(s.UploadLimit*9/16), size(o.UploadLimit*9/16))
	d.say("%-22s%12s%12s", "one mailbox", size(s.Caps.RecipientBytes), size(o.Caps.RecipientBytes))
	d.say("%-22s%12s%12s", "all mail", size(s.Caps.TotalBytes), size(o.Caps.TotalBytes))
	if s.freeBytes >= 0 {
		d.say("The disk has %s free.", size(s.freeBytes))
	}
	if o.UploadLimit < photoUpload {
		d.say("A photo of 10 MB will not fit, because the disk or a limit that you have set is too small: see docs/setup.md.")
	}
	if yes, err := d.confirm(ctx, "Use the offered limits?", false); !yes {
		return err
	}
	return d.step(ctx, append([]string{"config", "set"}, o.set...)...)
}

func familyLimits(s state) offer {
	o := offer{state: s}
	if s.freeBytes >= 0 && s.freeBytes < diskParts*photoUpload+s.DiskFloor {
		return o
	}
	o.fitTotal()
	o.raise("ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES", &o.Caps.RecipientBytes, min(familyMailbox, o.Caps.TotalBytes/2))
	if o.hasRoomForPhoto() {
		o.raise("ARCHON_DIDCOMM_UPLOAD_LIMIT", &o.UploadLimit, photoUpload)
	}
	if o.UploadLimit > s.UploadLimit && config.MinMemory(o.Config) <= photoMemory {
		o.raise("HOLDMAIL_MEMORY_BUDGET", &o.MemoryBudget, photoMemory)
	}
	if o.UploadLimit >= photoUpload && o.RateLimit {
		o.raiseBudgets()
	}
	return o
}

// fitTotal fits the cap of all mail to the disk. The cap stays if the new one would leave too little room for the mail
// that waits, or for a mailbox.
func (o *offer) fitTotal() {
	const name = "ARCHON_DIDCOMM_MAX_TOTAL_BYTES"
	total := min(max(o.freeBytes/diskParts/totalStep, 1)*totalStep, familyTotal)
	if o.is32Bit {
		total = min(total, total32Bit)
	}
	if o.freeBytes >= 0 && !o.isSet(name) && total != o.Caps.TotalBytes && total >= max(2*o.running.Store.Bytes, o.Caps.RecipientBytes) {
		o.change(name, &o.Caps.TotalBytes, total)
	}
}

// hasRoomForPhoto reports whether the mailbox and the memory budget allow photoUpload.
func (o *offer) hasRoomForPhoto() bool {
	c := o.Config
	c.UploadLimit = photoUpload
	return c.Caps.RecipientBytes >= photoUpload && (!o.isSet("HOLDMAIL_MEMORY_BUDGET") || c.MemoryBudget >= config.MinMemory(c))
}

// raiseBudgets lets a sender deposit several photos in a row.
func (o *offer) raiseBudgets() {
	o.raise("ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES", &o.DepositGlobal, commonBudget)
	o.raise("ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES", &o.DepositPerSource, min(sourceBudget, o.DepositGlobal))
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
