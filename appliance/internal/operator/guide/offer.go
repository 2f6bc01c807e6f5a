package guide

import (
	"fmt"
	"slices"

	"github.com/holdmail/holdmail/appliance/config"
)

const (
	uploadLimit  = "ARCHON_DIDCOMM_UPLOAD_LIMIT"
	mailboxLimit = "ARCHON_DIDCOMM_MAX_RECIPIENT_BYTES"
	totalLimit   = "ARCHON_DIDCOMM_MAX_TOTAL_BYTES"
	memoryLimit  = "HOLDMAIL_MEMORY_BUDGET"
	sourceLimit  = "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_PER_SOURCE_BYTES"
	commonLimit  = "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES"
	torLimit     = "HOLDMAIL_ONION_DEPOSIT_GLOBAL_BYTES"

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
	familyTotal = 8192 * mib // the share of one network holds the largest message
	total32Bit  = 384 * mib  // the database of a 32-bit system stops growing at 1 GiB
)

// offer is a proposal of limits.
type offer struct {
	state             // with the proposed limits
	set      []string // as NAME=VALUE
	raisable []string // the settings that it may raise although the owner has given them a value
	raised   []string // those that it raises
}

// largestOffer returns an offer that also raises limits with a value, if that gains much for the form's size or for a
// budget that is too low. Otherwise it returns roomOffer.
func largestOffer(s state) offer {
	budgets := []string{sourceLimit, commonLimit}
	if s.OnionName != "" {
		budgets = append(budgets, torLimit)
	}
	plain := roomOffer(s)
	if o := fitRoom(s, append(budgets, totalLimit, mailboxLimit)); o.gainsMuch(plain.formBytes(), o.formBytes()) {
		return o
	}
	if o := fitRoom(s, budgets); s.closed && o.raisesLowBudget(plain.state) {
		return o
	}
	return plain
}

// gainsMuch reports whether the offer more than doubles a figure, or raises it and has the largest room. A smaller gain
// would bring the question back whenever the free space changes.
func (o offer) gainsMuch(present, offered int64) bool {
	if o.networkShare() >= maxSourceBudget {
		return offered > present
	}
	return offered > 2*present
}

// raisesLowBudget reports whether the offer gains much for a budget of s that pauses the largest message.
func (o offer) raisesLowBudget(s state) bool {
	raises := func(present, offered, usable int64) bool {
		return usable < s.networkShare() && o.gainsMuch(present, offered)
	}
	return raises(s.DepositPerSource, o.DepositPerSource, s.DepositPerSource) ||
		raises(s.DepositGlobal, o.DepositGlobal, s.DepositGlobal*3/4) ||
		raises(s.Onion.DepositGlobal, o.Onion.DepositGlobal, s.Onion.DepositGlobal*3/4)
}

// roomOffer changes no setting to which the owner has given a value.
func roomOffer(s state) offer { return fitRoom(s, nil) }

func fitRoom(s state, raisable []string) offer {
	o := offer{state: s, raisable: raisable}
	if s.isDiskFull() {
		return o
	}
	o.fitTotal()
	total := o.Caps.TotalBytes
	isChosen := o.isSet(totalLimit) || o.isSet(mailboxLimit)
	if isChosen && o.freeBytes >= 0 { // the mailbox may be all that keeps mail from filling the disk
		total = min(total, o.diskShare())
	}
	o.raise(mailboxLimit, &o.Caps.RecipientBytes, total/2)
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

// diskShare returns the part of the free space that mail may take. That space must be known.
func (s state) diskShare() int64 {
	total := max(s.freeBytes/diskParts/totalStep, 1) * totalStep
	if s.is32Bit {
		return min(total, total32Bit)
	}
	return total
}

// fitTotal fits the cap of all mail to the disk, and lowers only a default. The cap stays if the new one would leave too
// little room for the mail that waits, or for a mailbox.
func (o *offer) fitTotal() {
	total := min(o.diskShare(), familyTotal)
	switch {
	case o.freeBytes < 0 || total < max(2*o.running.Store.Bytes, o.Caps.RecipientBytes):
	case total < o.Caps.TotalBytes && !o.isSet(totalLimit):
		o.change(totalLimit, &o.Caps.TotalBytes, total)
	default:
		o.raise(totalLimit, &o.Caps.TotalBytes, total)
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

// raiseBudgets offers senderBudget. The common budget and Tor's are larger, so that one sender does not reach their
// reserved quarter.
func (o *offer) raiseBudgets() {
	source := o.senderBudget()
	if !o.mayRaise(sourceLimit) {
		source = min(source, o.DepositPerSource)
	}
	common := max(source*3/2, commonBudget)
	o.raise(commonLimit, &o.DepositGlobal, common)
	o.raise(sourceLimit, &o.DepositPerSource, min(source, o.DepositGlobal))
	if o.OnionName != "" || o.Onion.Listen != "" {
		o.raise(torLimit, &o.Onion.DepositGlobal, common)
	}
}

func (o *offer) mayRaise(name string) bool {
	isRaisable := slices.Contains(o.raisable, name) && !o.isSetOutside(name)
	return isRaisable || !o.isSet(name)
}

// raise raises a limit to whole MiB, if it is lower and the offer may raise it.
func (o *offer) raise(name string, limit *int64, bytes int64) {
	bytes -= bytes % mib
	if o.mayRaise(name) && *limit < bytes {
		o.change(name, limit, bytes)
	}
}

func (o *offer) change(name string, limit *int64, bytes int64) {
	*limit = bytes
	if o.isSet(name) {
		o.raised = append(o.raised, name)
	}
	o.set = append(o.set, fmt.Sprintf("%s=%dmb", name, bytes/mib))
}
