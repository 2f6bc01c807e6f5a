package receiving

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/didcrypt"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

// Anybody can put the header from_prior into a message.
const (
	maxFindings = 3   // findings of one topic that are printed in an hour
	maxClaims   = 100 // headers that wait for lookups, and headers that are remembered as valid
	maxHosts    = 3   // hosts in one notice
)

// outcome is what the check of a header has shown.
type outcome int

const (
	announced outcome = iota // The contact's present DID has named the sender.
	failed                   // The header is damaged or false.
	third                    // A former DID of the contact has named the sender.
	unchecked                // The keys of the old DID are unknown.
)

// topic is a contact with an outcome. Each has its own limit of findings, so that false headers cannot use up the room of a true one.
type topic struct {
	contact string // It is "" for a header that names no DID.
	outcome outcome
}

// claim is a header that names a present or a former DID of a contact as the sender's old one.
type claim struct {
	didcrypt.Rotation
	digest      [sha256.Size]byte // The digest covers the header and the sender.
	sender      did.ID            // The sender is "" unless it is proved.
	number      int               // The number is 0 if the message stays new.
	arrived     time.Time
	afterChange bool             // The sender is a former DID, and was one when the message was first shown.
	contact     contacts.Contact // It is set once the claim is known to be an announcement.
}

// rotations checks the header from_prior of messages (DIDComm Messaging v2.1, "DID Rotation"), and tells the user what it
// finds. It changes no contact, and never fails a read.
type rotations struct {
	flags FetchFlags
	// parties is apart from the lookups of senders, so that strangers cannot use up its time.
	parties *lookups

	waiting []claim                    // These wait for lookups.
	valid   map[[sha256.Size]byte]bool // The keys are digests of claims.
	found   map[[sha256.Size]byte]bool // The keys are digests of a topic and a sender.
	counts  map[topic]int              // The counts begin at countedFrom.
	ready   []finding

	countedFrom     time.Time
	warnedOfUnsaved bool
}

// finding is a line for the user.
type finding struct {
	outcome outcome
	text    string
	contact contacts.Contact // It is set only for the outcome announced, and so is next.
	next    did.ID
}

// newRotations returns rotations that the caller must close.
func newRotations(ctx context.Context, flags FetchFlags, f finder) *rotations {
	return &rotations{flags: flags, parties: newLookups(ctx, f, maxSenders), valid: map[[sha256.Size]byte]bool{}, found: map[[sha256.Size]byte]bool{}}
}

func (r *rotations) close() { r.parties.close() }

// check begins the check of a message's header, if it has one. It waits for lookups only if many messages need them.
func (r *rotations) check(book contacts.Book, msg opening.Message, afterChange bool) {
	if msg.FromPrior == "" {
		return
	}
	c := claim{digest: sha256.Sum256([]byte(string(msg.From) + " " + msg.FromPrior)), sender: msg.From, number: msg.Number, arrived: msg.Arrived, afterChange: afterChange}
	var err error
	if c.Rotation, err = didcrypt.ParseRotation(msg.FromPrior); err != nil {
		r.add(topic{"", failed}, c, fmt.Sprintf("%s claims to be from somebody's new address, but its header from_prior is not valid: %v", c.message(), err))
		return
	}
	if slices.ContainsFunc(r.waiting, func(other claim) bool { return other.digest == c.digest }) || r.decide(book, c) {
		return
	}
	r.waiting = append(r.waiting, c)
	if len(r.waiting) >= maxClaims {
		r.wait(r.parties.ctx)
		r.decideWaiting(book)
	}
}

// wait waits for the lookups that have begun, and reports whether tell has more to decide.
func (r *rotations) wait(ctx context.Context) bool {
	return len(r.waiting) > 0 && r.parties.wait(ctx) && ctx.Err() == nil
}

// tell prints the findings that are ready.
func (r *rotations) tell(book contacts.Book) {
	r.decideWaiting(book)
	for _, f := range r.ready {
		if f.outcome == announced {
			r.flags.WhileAnnounced(f.contact, wallet.MoveCause(f.contact, f.next), r.flags.Notify).Tell("%s", f.text)
		} else {
			r.flags.Notify.Warn("%s", f.text)
		}
	}
	r.ready = nil
}

func (r *rotations) decideWaiting(book contacts.Book) {
	r.waiting = slices.DeleteFunc(r.waiting, func(c claim) bool { return r.decide(book, c) })
	if len(r.waiting) == 0 {
		r.parties.forget(nil)
	}
}

// decide adds the finding about a claim, if there is one. It returns false while a lookup runs.
func (r *rotations) decide(book contacts.Book, c claim) bool {
	contact, isPresent := book.Of(c.Prior)
	if !isPresent {
		var isFormer bool
		if contact, isFormer = book.ByFormer(c.Prior); !isFormer {
			return true // Some wallets change their DID in each first answer.
		}
	}
	// A header that the contacts have outdated is not worth a lookup.
	isKnown := isSame(c.sender, contact.DID) || !c.afterChange && isAmong(c.sender, book.FormerOf(contact))
	result, err := r.verify(book, c, !isKnown)
	switch {
	case errors.Is(err, errRunning):
		return false
	case result == failed:
		r.add(topic{contact.Name, failed}, c, fmt.Sprintf("%s claims that %s has a new address, but that is not proved: %v; do not change the contact because of it",
			c.message(), contact.Name, err))
	case isKnown:
	case result == unchecked:
		r.add(topic{contact.Name, unchecked}, c, fmt.Sprintf("%s claims that %s has a new address, which cannot be checked without the keys of the old one: %v; to check it, run: %s",
			c.message(), contact.Name, err, r.checkCommand(c)))
	case !isPresent:
		r.add(topic{contact.Name, third}, c, fmt.Sprintf("%s has a header in which a former address of %s names a third address as its successor: "+
			"somebody else may have the old key, so ask %[2]s in another way", c.message(), contact.Name))
	default:
		return r.announce(book, c, contact)
	}
	return true
}

// verify returns announced, or else failed or unchecked with the reason.
func (r *rotations) verify(book contacts.Book, c claim, lookUp bool) (outcome, error) {
	switch {
	case c.Next == "":
		return failed, errors.New("its header from_prior names no new DID")
	case c.sender == "":
		return failed, errors.New("the message does not prove its sender")
	case !isSame(c.sender, c.Next):
		return failed, errors.New("its header from_prior names another DID than its sender")
	case r.valid[c.digest]:
		return announced, nil
	}
	prior, err := r.party(book.Long(c.Prior), lookUp)
	if errors.Is(err, opening.ErrNotLookedUp) {
		err = errors.New("they were not looked up")
	}
	if err != nil {
		return unchecked, err
	}
	if err := c.Verify(prior, c.arrived); err != nil {
		return failed, fmt.Errorf("its header from_prior is not valid: %w", err)
	}
	if len(r.valid) == maxClaims {
		clear(r.valid)
	}
	r.valid[c.digest] = true
	return announced, nil
}

// party returns the document of a DID under the rules for senders, or errRunning.
func (r *rotations) party(id did.ID, lookUp bool) (did.Party, error) {
	party, err := id.Party()
	if lookUp && errors.Is(err, did.ErrElsewhere) {
		return r.parties.start(id).result()
	}
	return party, err
}

// announce adds the notice of a valid claim. It returns false while the new DID is looked up.
func (r *rotations) announce(book contacts.Book, c claim, contact contacts.Contact) bool {
	next := book.Long(c.sender)
	r.remember(contact, next, c.arrived)
	c.contact = contact
	about := topic{contact.Name, announced}
	if r.found[about.keyOf(c)] {
		return true
	}
	party, err := r.party(next, true)
	if errors.Is(err, errRunning) {
		return false
	}
	place := "at a relay that was not looked up"
	if err == nil {
		place = hostsText(party)
	}
	r.add(about, c, fmt.Sprintf("%s announces a new address %s. %s%s",
		contact.Name, place, wallet.MoveAdvice(contact, next), r.flags.folderFlags()+flag("contacts", r.flags.Contacts)))
	return true
}

// remember saves a valid claim, so that later commands remind the user of it.
func (r *rotations) remember(contact contacts.Contact, next did.ID, arrived time.Time) {
	file, _ := r.flags.ContactsFile() // The contact is from that file.
	if err := contacts.Announce(file, contact, next, arrived); err != nil && !r.warnedOfUnsaved {
		r.warnedOfUnsaved = true
		r.ready = append(r.ready, finding{outcome: failed, text: fmt.Sprintf("later commands cannot remind you of the new address of %s: %v", contact.Name, err)})
	}
}

// add keeps a finding for tell, unless its sender has had one on that topic.
func (r *rotations) add(about topic, c claim, text string) {
	if time.Since(r.countedFrom) > time.Hour {
		r.counts, r.countedFrom = map[topic]int{}, time.Now()
	}
	key := about.keyOf(c)
	if r.found[key] || r.counts[about] > maxFindings {
		return
	}
	r.counts[about]++
	if r.counts[about] > maxFindings {
		text = fmt.Sprintf("%s also claims a new address for %s, and further such claims are not listed; \"holdmail read NUMBER\" checks one message",
			c.message(), cmp.Or(about.contact, "somebody"))
		r.ready = append(r.ready, finding{outcome: failed, text: text})
		return
	}
	r.found[key] = true
	r.ready = append(r.ready, finding{about.outcome, text, c.contact, c.sender})
}

func (t topic) keyOf(c claim) [sha256.Size]byte {
	return sha256.Sum256(fmt.Append(nil, t, c.sender.Canonical()))
}

// checkCommand returns the read that may look up the old DID of a claim.
func (r *rotations) checkCommand(c claim) string {
	var arguments string
	if c.Prior.Method() != "cid" {
		arguments = "--look-up "
	}
	if c.number > 0 {
		arguments += fmt.Sprint(c.number)
	}
	return r.flags.command(arguments)
}

// message names the message of a claim in a sentence.
func (c claim) message() string {
	if c.number == 0 {
		return "a new message"
	}
	return fmt.Sprint("message ", c.number)
}

// hostsText says at which hosts a party gets its mail.
func hostsText(p did.Party) string {
	var hosts []string
	for _, route := range p.Routes {
		if host := hostOf(route); !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	switch {
	case len(hosts) == 0:
		return "without a relay"
	case len(hosts) > maxHosts:
		return fmt.Sprintf("at %s and %d more", strings.Join(hosts[:maxHosts], ", "), len(hosts)-maxHosts)
	}
	return "at " + strings.Join(hosts, ", ")
}

// hostOf returns the host of a route, or of its mediator. It looks up no mediator, and names that by its DID instead.
func hostOf(route did.Route) string {
	if id, err := did.OfKeyID(route.URI); err == nil && strings.HasPrefix(route.URI, "did:") {
		mediator, err := id.Party()
		if err != nil || len(mediator.Routes) == 0 {
			return "the mediator " + terminal.Line(strings.Join(strings.Fields(string(id)), ""))
		}
		route = mediator.Routes[0]
	}
	u, err := url.Parse(route.URI)
	if err != nil || u.Host == "" {
		return "an endpoint without a host"
	}
	return terminal.Line(u.Host)
}

func isSame(a, b did.ID) bool { return a.Canonical() == b.Canonical() }

func isAmong(id did.ID, ids []did.ID) bool {
	return slices.ContainsFunc(ids, func(other did.ID) bool { return isSame(id, other) })
}
