package openpayload

import (
	"cmp"
	"encoding/json"
	"io"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/policy"
)

// Envelope is what an envelope says in the clear.
type Envelope struct {
	Heading
	ID           string
	Sequence     int   // of a chunk in its set, from 0
	PayloadBytes int64 // of the ciphertext if the payload has one, and otherwise of its compact JSON
}

// Heading is what all chunks of a set have in common.
type Heading struct {
	To    string        `json:"to"` // a DID or an alias, perhaps with "@" and a persona
	Tag   string        `json:"tag,omitzero"`
	TTL   time.Duration `json:"ttl,omitzero"`
	Group string        `json:"group,omitzero"` // "" if the envelope is not a chunk
	Total int           `json:"total"`          // number of chunks; 1 if the envelope is not a chunk
}

// Chunked reports whether the envelope is a chunk of a set.
func (h Heading) Chunked() bool { return h.Group != "" }

// ReadEnvelope reads an envelope to its end. It calls addressed as soon as it has read the recipient. The error comes
// from in, or is a *Refusal.
func ReadEnvelope(in io.Reader, addressed func(to string)) (Envelope, error) {
	r := envelopeReader{
		in: in, buffer: make([]byte, ReadMemory/2),
		members:   map[string]string{},
		addressed: addressed,
	}
	r.skipSpace()
	if r.at("{") {
		r.object(r.member)
	} else {
		r.value()
	}
	r.end()
	if r.err != nil {
		return Envelope{}, r.err
	}
	return r.envelope, cmp.Or(r.parseRequired(), r.parseLabels(), r.parseChunk())
}

type envelopeReader struct {
	scanner
	members   map[string]string // the JSON of those that have a meaning
	addressed func(to string)
	envelope  Envelope
}

func (r *envelopeReader) member(name []byte) {
	if _, seen := r.members[string(name)]; seen { // the recipient might use another value than the relay
		r.fail(InvalidEnvelope.Errorf("the member %s is there twice", name))
	}
	switch string(name) {
	case "payload":
		r.members["payload"] = string(r.next())
		r.envelope.PayloadBytes = r.payload()
	case "to", "recipient":
		r.members[string(name)] = string(r.keep(r.value))
		if to := r.textOf(string(name)); to != "" {
			r.addressed(to)
		}
	case "message_id", "tag", "ttl", "message_group_id", "sequence_number", "total_chunks":
		r.members[string(name)] = string(r.keep(r.value))
	default:
		r.value()
	}
}

// payload reads the payload and returns its size.
func (r *envelopeReader) payload() int64 {
	if !r.at("{") {
		r.value()
		return 0
	}
	start, ciphertext := r.compact, int64(-1)
	r.object(func(name []byte) {
		if string(name) == "ciphertext_b64" && r.at(`"`) {
			ciphertext = max(ciphertext, r.text()*3/4)
		} else {
			r.value()
		}
	})
	if ciphertext >= 0 {
		return ciphertext
	}
	return r.compact - start
}

// has reports whether a member is there and not null.
func (r *envelopeReader) has(name string) bool {
	return r.members[name] != "" && r.members[name] != "null"
}

// textOf returns the text of a member, or "" if it is not a string.
func (r *envelopeReader) textOf(name string) (text string) {
	_ = json.Unmarshal([]byte(r.members[name]), &text)
	return text
}

// numberOf returns the value of a member, or -1 if it is not a whole number of 32 bits.
func (r *envelopeReader) numberOf(name string) int {
	n, err := strconv.ParseInt(r.members[name], 10, 32)
	if err != nil {
		return -1
	}
	return int(n)
}

func (r *envelopeReader) parseRequired() error {
	e := &r.envelope
	e.ID, e.To = r.textOf("message_id"), cmp.Or(r.textOf("to"), r.textOf("recipient"))
	switch {
	case !IsUUID(e.ID):
		return InvalidEnvelope.Errorf("message_id must be a UUID in lower case")
	case r.members["payload"] != "{":
		return InvalidEnvelope.Errorf("payload must be an object")
	case e.To == "":
		return InvalidTarget.Errorf("to must name the recipient")
	case r.has("to") && r.has("recipient") && r.textOf("to") != r.textOf("recipient"):
		return InvalidTarget.Errorf("to and recipient differ")
	}
	return nil
}

func (r *envelopeReader) parseLabels() (err error) {
	e := &r.envelope
	e.Tag = r.textOf("tag")
	if r.has("tag") {
		if err := policy.CheckTag(e.Tag); err != nil {
			return InvalidTag.Errorf("%v", err)
		}
	}
	if r.has("ttl") {
		if e.TTL, err = policy.ParseTTL(cmp.Or(r.textOf("ttl"), r.members["ttl"])); err != nil {
			return InvalidTTL.Errorf("ttl: %v", err)
		}
	}
	return nil
}

func (r *envelopeReader) parseChunk() error {
	e := &r.envelope
	if !r.has("message_group_id") && !r.has("sequence_number") && !r.has("total_chunks") {
		e.Total = 1
		return nil
	}
	e.Group, e.Sequence, e.Total = r.textOf("message_group_id"), r.numberOf("sequence_number"), r.numberOf("total_chunks")
	if !IsUUID(e.Group) || e.Sequence < 0 || e.Sequence >= e.Total {
		return InvalidEnvelope.Errorf("a chunk needs a UUID as message_group_id, and a sequence_number from 0 to below total_chunks")
	}
	return nil
}
