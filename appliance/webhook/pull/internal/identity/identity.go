// Package identity tells whether two requests are the same request, the same event or the same push, and gives each its
// clean path.
//
// It only computes digests. It checks no signature, and does not know which digests the ledger has.
package identity

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// Hook is the part of a hook on which identities depend.
type Hook struct {
	ID             string
	Verify         string // the sender whose signature is checked, or ""
	WithholdsEqual bool   // it has repeats=withhold
}

// Identity holds the digests that detect duplicate requests. Most senders give each request an id or a timestamp, and sign
// it. A compromised relay can replay a request and alter its unsigned parts, so the digests rely on the parts that a
// signature can cover.
type Identity struct {
	// digests cover the hook, the method, the path, the query, the body, the signature, and the
	// ids and times in well-known headers. If these prove nothing, but other headers look like an
	// id or a time, there is a digest with each of those headers.
	digests [][sha256.Size]byte
	// provesRepeat means that a request with one of these digests is the same request. Otherwise both may be
	// genuine: two heartbeats, or two events that differ in a header whose meaning is not known here.
	provesRepeat bool
	// event has the digest with the sender's id of the event, and content, if they exist. Each proves a repeat even without
	// provesRepeat.
	event [][sha256.Size]byte
	// firstIsAmbiguous means that two events can have the same first digest, so that only the others prove a repeat.
	firstIsAmbiguous bool
	// neverResent means that the sender never sends these bytes twice, because it signs each resend with a new time. An equal
	// request is therefore a copy, and is withheld even after a target has refused the first. That holds only for the first digest.
	neverResent bool
	// former are digests under which the ledger may have the request from an earlier release, or from before its hook
	// named a sender.
	former [][sha256.Size]byte
	// resent is the digest that an event shares with its resends, if the sender signs each one anew. Otherwise it is zero.
	resent [sha256.Size]byte
	// hasIDInBody means that resent covers an id in the body, and no other part of the body.
	hasIDInBody bool
	// content is the digest of the request without its headers, if equal requests are one event. Otherwise it is zero.
	content [sha256.Size]byte
	// own are digests that this very delivery has put into the ledger before.
	own [][sha256.Size]byte
}

// Of returns the identity of a request whose signature is not checked.
func Of(h Hook, path string, r webhook.Request) Identity {
	plain, proven := digest(h, path, r)
	numbered := sha256.Sum256(append([]byte("numbered"), plain[:]...))
	if proven {
		return Identity{digests: [][sha256.Size]byte{numbered}, provesRepeat: true, former: [][sha256.Size]byte{plain}}.withResent(h, path, r)
	}
	id := Identity{digests: digestsWithHeaders(plain, r)}
	if len(id.digests) == 0 {
		id = Identity{digests: [][sha256.Size]byte{plain}, former: [][sha256.Size]byte{numbered}}
	}
	if name, value := signature.IDOf(r); name != "" {
		id.addEventID(digestWithHeader(plain, name, value))
	}
	return id
}

// withResent adds a digest that an event shares with its resends, if the sender gives it an id and signs each one anew.
func (id Identity) withResent(h Hook, path string, r webhook.Request) Identity {
	event, body := signature.ResendID(r, h.Verify)
	if event == "" {
		return id
	}
	d := sha256.New()
	for _, s := range []string{"retry for " + h.ID, path, r.Query(), event} {
		WriteWithLength(d, s)
	}
	d.Write(body)
	id.resent = [sha256.Size]byte(d.Sum(nil))
	id.hasIDInBody = body == nil
	id.digests = append(id.digests, id.resent)
	return id
}

// WithContent makes equal requests one event, if the hook has repeats=withhold. Each counts as a resend that is signed anew,
// because any header may have a signature. path is as the sender wrote it.
func (id Identity) WithContent(h Hook, e *journal.Entry, path string, r webhook.Request) Identity {
	hasSignedID := id.hasIDInBody && id.neverResent // equal bodies are one event already
	if !h.WithholdsEqual || len(r.Body) == 0 || e.Trial != "" || e.Challenge || hasSignedID {
		return id
	}
	clean, _ := PathOf(path) // a malformed path reaches no program
	d := sha256.New()
	for _, s := range []string{"content for " + h.ID, r.Method, clean, r.Query()} {
		WriteWithLength(d, s)
	}
	d.Write(r.Body)
	id.content = [sha256.Size]byte(d.Sum(nil))
	if !id.hasIDInBody { // such an id also joins resends whose bodies differ, so it stays the event
		id.resent = id.content
	}
	id.addEventID(id.content)
	return id
}

// addEventID adds a digest that only the deliveries of one event have. The other digests stay, so that the ledger finds a
// request that it has recorded without this one.
func (id *Identity) addEventID(digest [sha256.Size]byte) {
	id.event = append(id.event, digest)
	if !slices.Contains(id.digests, digest) {
		id.digests = append(id.digests[:min(len(id.digests), journal.MaxDigests-1)], digest)
	}
}

// setEvent sets e.Event to the digest that proves other deliveries to belong to the same event, if there is one.
func (id Identity) setEvent(e *journal.Entry) {
	e.Event, e.Verbatim = id.resent, false
	switch {
	case id.resent != [sha256.Size]byte{}:
	case len(id.event) > 0:
		e.Event, e.Verbatim = id.event[0], true
	case id.provesRepeat && !id.firstIsAmbiguous:
		e.Event, e.Verbatim = id.digests[0], true
	}
}

// Digests returns the digests that the ledger records.
func (id Identity) Digests() [][sha256.Size]byte { return id.digests }

// WithFormer adds the identity that the same request had if it came before its hook named a sender.
func (id Identity) WithFormer(unchecked Identity) Identity {
	id.former = append(id.former, unchecked.proofs()...)
	return id
}

// OfSaved returns the identity for a delivery that has put its own digests into the ledger already. A skipped one may come
// again.
func (id Identity) OfSaved(own [][sha256.Size]byte, isSkipped bool) Identity {
	id.own, id.neverResent = own, id.neverResent && !isSkipped
	return id
}

// proofs returns the digests that only the same request can have.
func (id Identity) proofs() [][sha256.Size]byte {
	if id.provesRepeat {
		return id.digests[:1]
	}
	return id.event
}

// digestsWithHeaders returns a digest for each header that looks like an id or a time.
func digestsWithHeaders(plain [sha256.Size]byte, r webhook.Request) (all [][sha256.Size]byte) {
	for _, header := range r.Headers {
		if looksNumbered(strings.ToLower(header[0])) && strings.ContainsAny(header[1], "0123456789") && len(all) < journal.MaxDigests {
			all = append(all, digestWithHeader(plain, header[0], header[1]))
		}
	}
	return all
}

func digestWithHeader(plain [sha256.Size]byte, name, value string) [sha256.Size]byte {
	d := sha256.New()
	WriteWithLength(d, string(plain[:]))
	WriteWithLength(d, strings.ToLower(name))
	WriteWithLength(d, value)
	return [sha256.Size]byte(d.Sum(nil))
}

// OfSigned returns the identity of a request with a valid signature. If the signature covers a timestamp, the first
// digest, which depends on no unsigned part of the request, proves a repeat, so a relay cannot make a replay look new.
// Otherwise two events can have the same signed bytes, and only an equal id at the same address proves a repeat. trial is
// the id of a test event, or "".
func OfSigned(h Hook, path string, r webhook.Request, proof signature.Proof, trial string) Identity {
	d := sha256.New()
	if trial != "" { // a test event may have the same bytes as a real event or an earlier test
		WriteWithLength(d, "test of "+h.ID)
		WriteWithLength(d, trial)
		return Identity{digests: [][sha256.Size]byte{[sha256.Size]byte(d.Sum(nil))}, provesRepeat: true}
	}
	WriteWithLength(d, "signed for "+h.ID)
	for _, part := range proof.Signed {
		d.Write(part)
	}
	signed := [sha256.Size]byte(d.Sum(nil))
	id := Identity{digests: [][sha256.Size]byte{signed}, provesRepeat: true, firstIsAmbiguous: !proof.Timed, neverResent: proof.Timed}
	if proof.Timed {
		id = id.withResent(h, path, r)
	}
	if proof.ID != "" {
		d.Reset()
		for _, s := range []string{"event", string(signed[:]), proof.ID, WithQuery(path, r)} {
			WriteWithLength(d, s)
		}
		id.addEventID([sha256.Size]byte(d.Sum(nil)))
	}
	return id
}

// digest returns the digest of a request with its signature, and with the ids and times in
// well-known headers. It reports whether an equal digest proves that it is the same request.
func digest(h Hook, path string, r webhook.Request) (sum [sha256.Size]byte, proven bool) {
	d := sha256.New()
	for _, s := range []string{h.ID + path, r.Method, r.Query()} {
		WriteWithLength(d, s)
	}
	WriteWithLength(d, r.Body)
	for _, header := range r.Headers {
		name := strings.ToLower(header[0])
		if strings.Contains(name, "signature") || strings.Contains(name, "-hmac-") || isWellKnown(name) {
			WriteWithLength(d, name)
			WriteWithLength(d, header[1])
			proven = proven || header[1] != "" && isWellKnown(name) && !strings.HasSuffix(name, "-timestamp")
		}
	}
	return [sha256.Size]byte(d.Sum(nil)), proven
}

// WriteWithLength writes a string after its length, so that different lists of strings give
// different digests.
func WriteWithLength[Text string | []byte](d hash.Hash, s Text) {
	d.Write(binary.BigEndian.AppendUint64(nil, uint64(len(s))))
	d.Write([]byte(s))
}

// isWellKnown reports whether a header is a known sender's timestamp, or differs between any two of its events with the
// same body. name is in lower case.
//
// The digests in journals depend on this list, so it must not change. The id of any other sender comes from its row in
// package signature.
func isWellKnown(name string) bool {
	switch name {
	case "webhook-id", "webhook-timestamp", // Standard Webhooks
		"svix-id", "svix-timestamp",
		"stripe-signature", "x-slack-signature", "x-line-signature", // their bodies have the id of the event
		"x-github-delivery", "x-gitea-delivery", "x-gitlab-event-uuid",
		"i-twilio-idempotency-token", "x-slack-request-timestamp",
		"x-shopify-webhook-id", "paypal-transmission-id", "idempotency-key",
		"holdmail-test":
		return true
	}
	return false
}

// numberedName matches headers that have an id or a time of the request in senders that are not
// well known, such as X-Event-Id, X-Request-UUID or X-Acme-Timestamp.
var numberedName = lazy.Regexp(`(^|-)((event|request|message|delivery|notification|transaction|transmission|correlation|trace)-(id|uuid|guid)|delivery|nonce|date|time|timestamp)$`)

func looksNumbered(name string) bool { return numberedName().MatchString(name) }
