package policy

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"math"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
)

// maxReplicas is how many targets may get a copy of a message.
const maxReplicas = 4

// Constraints limit messages. A field of zero is not set.
type Constraints struct {
	CacheSeconds     int64 `json:"requested_cache_seconds,omitempty"`
	MaxEnvelopeBytes int64 `json:"max_http_envelope_bytes,omitempty"`
	MaxMessageBytes  int64 `json:"max_unchunked_message_bytes,omitempty"`
	MaxChunkBytes    int64 `json:"max_chunk_bytes,omitempty"`
	MaxReplicas      int   `json:"max_replicas,omitempty"`
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom. It turns a zero in the text into -1, which check
// rejects: it must not pass for a field that is not set.
func (c *Constraints) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	var given struct {
		CacheSeconds     *int64 `json:"requested_cache_seconds"`
		MaxEnvelopeBytes *int64 `json:"max_http_envelope_bytes"`
		MaxMessageBytes  *int64 `json:"max_unchunked_message_bytes"`
		MaxChunkBytes    *int64 `json:"max_chunk_bytes"`
		MaxReplicas      *int   `json:"max_replicas"`

		// The contract tolerates these two of old clients, and ignores them.
		MaxTotalBytes *int64 `json:"max_message_bytes"`
		MaxChunks     *int64 `json:"max_chunks"`
	}
	if err := json.UnmarshalDecode(in, &given); err != nil {
		return err
	}
	*c = Constraints{
		CacheSeconds:     limit(given.CacheSeconds),
		MaxEnvelopeBytes: limit(given.MaxEnvelopeBytes),
		MaxMessageBytes:  limit(given.MaxMessageBytes),
		MaxChunkBytes:    limit(given.MaxChunkBytes),
		MaxReplicas:      limit(given.MaxReplicas),
	}
	return nil
}

func limit[T int | int64](given *T) T {
	switch {
	case given == nil:
		return 0
	case *given == 0:
		return -1
	}
	return *given
}

// field is a constraint with its name in JSON.
type field struct {
	name       string
	value, max int64
}

// fields returns all constraints, always in the same order.
func (c Constraints) fields() []field {
	return []field{
		{"requested_cache_seconds", c.CacheSeconds, math.MaxUint32},
		{"max_http_envelope_bytes", c.MaxEnvelopeBytes, math.MaxUint32},
		{"max_unchunked_message_bytes", c.MaxMessageBytes, math.MaxUint32},
		{"max_chunk_bytes", c.MaxChunkBytes, math.MaxUint32},
		{"max_replicas", int64(c.MaxReplicas), maxReplicas},
	}
}

func (c Constraints) check() *Error {
	for _, f := range c.fields() {
		if f.value < 0 || f.value > f.max {
			return wrong(CodeConstraints, "want 1 to %d", f.max).in(f.name)
		}
	}
	switch n := c.normal(); {
	case c.MaxMessageBytes > n.MaxMessageBytes:
		return wrong(CodeConstraints, "it is larger than max_http_envelope_bytes").in("max_unchunked_message_bytes")
	case c.MaxChunkBytes > n.MaxChunkBytes:
		return wrong(CodeConstraints, "it is larger than a whole message may be").in("max_chunk_bytes")
	}
	return nil
}

// checkWithin checks c as the constraints of a rule. A rule may not allow more than its scope.
func (c Constraints) checkWithin(scope Constraints) *Error {
	if err := c.check(); err != nil {
		return err
	}
	limits := scope.normal().fields()
	for i, f := range c.fields() {
		if most := limits[i].value; most != 0 && f.value > most {
			return wrong(CodeOverride, "the constraints of the scope allow %d", most).in(f.name)
		}
	}
	return nil
}

// normal returns c with the limits that follow from others: a chunk is at most as large as a message, and
// a message at most as large as its envelope.
func (c Constraints) normal() Constraints {
	c.MaxMessageBytes = least(c.MaxMessageBytes, c.MaxEnvelopeBytes)
	c.MaxChunkBytes = least(c.MaxChunkBytes, c.MaxMessageBytes)
	return c
}

// and returns the constraints of messages to which both c and d apply.
func (c Constraints) and(d Constraints) Constraints {
	c, d = c.normal(), d.normal()
	return Constraints{
		CacheSeconds:     least(c.CacheSeconds, d.CacheSeconds),
		MaxEnvelopeBytes: least(c.MaxEnvelopeBytes, d.MaxEnvelopeBytes),
		MaxMessageBytes:  least(c.MaxMessageBytes, d.MaxMessageBytes),
		MaxChunkBytes:    least(c.MaxChunkBytes, d.MaxChunkBytes),
		MaxReplicas:      least(c.MaxReplicas, d.MaxReplicas),
	}
}

// Retention returns for how long a message is kept if its sender wishes it to expire after ttl. Each may
// be zero, for as long as usual. No copy of a message is kept longer, wherever it is.
func (c Constraints) Retention(ttl time.Duration) time.Duration {
	return least(ttl, time.Duration(c.CacheSeconds)*time.Second)
}

// least returns the lower of two limits, or the only one that is set.
func least[T ~int | ~int64](a, b T) T {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

// Ceilings are the limits that apply to the mail of a DID or a persona, besides the limits in its own record.
type Ceilings struct {
	Relay     Constraints  `json:"relay"`
	Recipient Constraints  `json:"recipient,omitzero"` // a persona also has the constraints in the record of its DID
	Persona   Registration `json:"persona,omitzero"`
}

// Registration is what a directory has about a persona. It is zero for a persona that is not registered.
type Registration struct {
	Operator    did.ID      `json:"operator_did"`
	Active      bool        `json:"active"` // it has not expired
	Constraints Constraints `json:"constraints,omitzero"`
	Controllers []did.Key   `json:"-"` // may change the policy, besides the key of the operator
}

// Check returns an *Error if a rule of p allows more, or makes more replicas, than the registration allows. p must be
// the policy of a record from ParseRecord.
func (r Registration) Check(p *Policy) error {
	err := p.checkRules(r.Constraints)
	if err == nil {
		return nil
	}
	err.Message = located(err.in("policy").path, err.Message+": this limit is in the registration of the persona")
	return err
}
