package directory

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/outgoing"
	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/appliance/status"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
	"github.com/holdmail/holdmail/storage/table"
)

const (
	challengeLife = 48 * time.Hour
	day           = 24 * time.Hour
	maxDays       = 365 // a DNS persona expires at most this long after its proof

	recordPrefix = "_openpayload-persona."
	valuePrefix  = "openpayload-persona="
	maxDomain    = 253 - len(recordPrefix) // bytes
	// noEvidence stands where the hosted network has DNSSEC signatures.
	noEvidence = "0x"
)

// Claim asks for a challenge for a DNS persona.
type Claim struct {
	Name     string `json:"-"`
	Operator string `json:"operator_did"`
	Action   string `json:"action"` // "register_persona" or "renew_persona"
}

func (q PersonaRequest) claim() Claim { return Claim{q.Name, q.Operator, q.Action} }

func (c Claim) check() error {
	return cmp.Or(checkAction(c.Action, registerDNS, renewDNS), checkDomain(c.Name))
}

func checkDomain(text string) error {
	if name, err := policy.ParsePersona(text); err != nil || name != text || !isDomain(name) || len(name) > maxDomain {
		return openpayload.InvalidRequest.Errorf("the name of a DNS persona is a domain name with a dot, in lower case, of at most %d characters", maxDomain)
	}
	return nil
}

// Challenge is the TXT record with which the holder of a domain proves a claim. It is valid until it expires or its
// nonce is spent.
type Challenge struct {
	ID      string `json:"challenge_id"`
	Nonce   string `json:"operator_nonce"`
	Name    string `json:"record_name"`
	Value   string `json:"record_value"`
	Expires int64  `json:"expires_at"` // Unix milliseconds
}

// Challenge returns a new challenge. It stores nothing, so there is no limit to their number.
func (d *Directory) Challenge(ctx context.Context, c Claim) (made Challenge, err error) {
	if err := cmp.Or(d.DNS.available(), c.check()); err != nil {
		return made, err
	}
	err = d.rehearse(ctx, func(tx *table.Tx) error {
		operator, err := d.operator(tx, c.Operator)
		if err != nil {
			return err
		}
		var p Persona
		switch {
		case c.Action != renewDNS:
		case !tx.Get(personaRows+c.Name, &p):
			return errNoPersona
		case p.Operator != c.Operator:
			return errPersonaTaken
		}
		nonce, expires := operator.Nonce(OperatorNonce), d.Now().Add(challengeLife).UnixMilli()
		id := operator.challengeID(c, nonce, expires)
		made = Challenge{ID: id, Nonce: nonce, Name: recordPrefix + c.Name, Value: valuePrefix + id, Expires: expires}
		return nil
	})
	return made, err
}

// challengeID returns the expiry of a challenge and a MAC over all that it is for. The key is the box, which is random
// and new for each registration. So the record is worthless to anyone who registers the same DID elsewhere or later.
func (r *Record) challengeID(c Claim, nonce string, expires int64) string {
	mac := hmac.New(sha256.New, []byte(r.Box))
	fmt.Fprintf(mac, "%q %q %q %q %d", c.Name, c.Operator, c.Action, nonce, expires)
	return fmt.Sprintf("%d-%x", expires, mac.Sum(nil)[:16])
}

func (d *Directory) checkChallenge(operator *Record, q PersonaRequest) error {
	text, _, _ := strings.Cut(q.Challenge, "-")
	switch expiry := parseExpiry(text); {
	case !hmac.Equal([]byte(q.Challenge), []byte(operator.challengeID(q.claim(), q.Nonce, expiry.UnixMilli()))):
		return openpayload.ChallengeNotFound.Errorf("this directory has not made this challenge for this persona, operator, action and nonce")
	case !d.Now().Before(expiry):
		return openpayload.ChallengeExpired.Errorf("this challenge has expired: ask for a new one")
	}
	return nil
}

// checkTerm checks for how long a request wants a DNS persona.
func (d *Directory) checkTerm(q PersonaRequest) error {
	if q.Days < 1 || q.Days > maxDays {
		return openpayload.InvalidRequest.Errorf("verification_days must be from 1 to %d", maxDays)
	}
	// Another relay, whose clock is a little ahead, may have prepared the request.
	if now := d.Now(); q.Expires <= now.UnixMilli() || q.Expires > now.Add(time.Duration(q.Days)*day+usualValidity).UnixMilli() {
		return openpayload.InvalidRequest.Errorf("verification_expires_at must be within verification_days from now")
	}
	return nil
}

// VerifiedPersona is what a PersonaRequest for a DNS persona lacks besides its signature.
type VerifiedPersona struct {
	Expires  int64  `json:"verification_expires_at"`
	Evidence string `json:"dnssec_proof"`
	Payload  Signed `json:"canonical_payload"`
}

// VerifyPersona checks a request for a DNS persona, and looks up the TXT record of its challenge for a source.
func (d *Directory) VerifyPersona(ctx context.Context, q PersonaRequest, from storage.Source) (v VerifiedPersona, err error) {
	if err := q.claim().check(); err != nil {
		return v, err
	}
	q.Expires, q.Evidence = d.Now().Add(time.Duration(q.Days)*day).UnixMilli(), noEvidence
	err = d.proveDomain(ctx, q, from, func(tx *table.Tx) error {
		operator, err := d.operator(tx, q.Operator)
		if err != nil {
			return err
		}
		return cmp.Or(operator.checkNonce(OperatorNonce, q.Nonce), d.applyPersona(tx, operator, q, ""))
	})
	if err != nil {
		return v, err
	}
	signed, err := q.signed()
	return VerifiedPersona{q.Expires, q.Evidence, signed}, err
}

// proveDomain returns nil if the TXT record of a request is published. It rehearses the change first, so that a request
// that would be refused anyway causes no look-up.
func (d *Directory) proveDomain(ctx context.Context, q PersonaRequest, from storage.Source, change func(*table.Tx) error) error {
	if err := cmp.Or(d.rehearse(ctx, change), d.DNS.available()); err != nil {
		return err
	}
	return d.DNS.find(ctx, recordPrefix+q.Name, valuePrefix+q.Challenge, from)
}

const (
	lookupTimeout    = 10 * time.Second // the public tool waits 20 seconds for an answer
	maxLookups       = 32               // this many run at a time; each answer has at most 64 KiB
	maxSourceLookups = 2                // one source may cause this many of them
)

// DNS looks up the TXT records that prove DNS personas. It trusts its resolver, and checks no DNSSEC signatures. It is
// safe for concurrent use.
type DNS struct {
	lookup func(ctx context.Context, name string) ([]string, error)
	log    *slog.Logger

	mu      sync.Mutex // guards running
	running quota.Usage
}

// NewDNS returns a DNS that asks the server at an IP address and port. If the address is "", it asks the system's resolver.
func NewDNS(server string, log *slog.Logger) *DNS {
	return &DNS{lookup: outgoing.Resolver(server).LookupTXT, log: log, running: quota.Usage{}}
}

// HiddenDNS returns a DNS that refuses all lookups, for a relay that hides its IP address. Tor carries no TXT lookup.
func HiddenDNS() *DNS { return &DNS{} }

func (n *DNS) available() error {
	if n != nil && n.lookup == nil {
		const message = "this relay calls the Internet only through Tor, which cannot look up TXT records: " +
			"its operator can enter the persona with holdmail openpayload persona add, or set HOLDMAIL_HIDE_IP=off"
		return &openpayload.Refusal{Code: openpayload.NotFound, Message: message, Hiding: status.HidingForbids}
	}
	if n == nil {
		return openpayload.NotFound.Errorf("this directory has only named personas: choose a name without a dot")
	}
	return nil
}

// find returns nil if a name has a TXT record with a value. Its error is the same for other values, a missing name and
// a failure, because the resolver may know private names.
func (n *DNS) find(ctx context.Context, name, value string, from storage.Source) error {
	release, err := n.admit(from)
	if err != nil {
		return err
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	values, err := n.lookup(ctx, name+".") // the dot keeps the search domains of this machine out
	if err == nil && slices.Contains(values, value) {
		return nil
	}
	n.log.Debug("the TXT record of a DNS persona was not found", "name", name, "records", len(values), "cause", reasonOf(err))
	return openpayload.DNSVerificationFailed.Errorf("the relay does not find the TXT record of this challenge")
}

// reasonOf returns why a look-up has failed. It leaves out the server that err names, which is the system's server
// even if another one was asked.
func reasonOf(err error) string {
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		return e.Err
	}
	return "no record has the value of the challenge"
}

// admit counts a look-up towards its limits until release is called.
func (n *DNS) admit(from storage.Source) (release func(), err error) {
	limits := []quota.Limit{{Name: "all", Max: maxLookups}}
	switch {
	case from.Onion:
		limits = append(limits, quota.Limit{Name: "onion", Max: maxSourceLookups})
	case from.Name != "":
		limits = append(limits, quota.Limit{Name: "source " + from.Name, Max: maxSourceLookups})
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.running.Allows(1, limits...) {
		return nil, openpayload.RateLimited.Errorf("too many DNS look-ups at a time")
	}
	n.running.Add(1, limits...)
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.running.Add(-1, limits...)
	}, nil
}
