package payloads

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/parcel"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/proof"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit"
)

// maxAcknowledgement is the size limit of an acknowledgement, in bytes: enough for 33,000 ids, which is more than a
// recipient can have with the default caps.
const maxAcknowledgement = 5 << 18

// shelf answers the calls of the cache, or the same calls of the archive.
type shelf struct {
	*API
	name openpayload.Shelf
}

func proofIn(h http.Header) proof.Proof {
	return proof.Proof{
		DID: h.Get("X-Recipient-DID"), Device: fromLatin1(h.Get("X-Device-Id")), Service: h.Get("X-Service-Id"), Endpoint: h.Get("X-Cache-Endpoint"),
		Key: h.Get("X-Key-Id"), Timestamp: h.Get("X-Timestamp"), Nonce: h.Get("X-Nonce"), Signature: h.Get("X-Signature"),
	}
}

// fromLatin1 converts a header that is not UTF-8. Python writes headers in Latin-1.
func fromLatin1(header string) string {
	if utf8.ValidString(header) {
		return header
	}
	text, _ := charmap.ISO8859_1.NewDecoder().String(header) // each byte is a character
	return text
}

// open returns the shelf of the client, if its proof is valid for the call.
func (s shelf) open(r *http.Request, operation, subject string) (parcel.Shelf, error) {
	p := proofIn(r.Header)
	if cmp.Or(r.PathValue("did"), p.DID) != p.DID || cmp.Or(deviceIn(r), p.Device) != p.Device {
		return parcel.Shelf{}, openpayload.InvalidRequest.Errorf("the headers must have a proof for the DID and the device in the path")
	}
	owner, err := s.Proofs.Verify(r.Context(), p, proof.Call{Shelf: s.name, Operation: operation, Subject: subject})
	if err != nil {
		return parcel.Shelf{}, err
	}
	return s.Parcels.Shelf(owner.Box, s.name), nil
}

// read answers a call that reads the shelf. The answer is written piece by piece, and may have gigabytes. An error
// before the first 4 KiB still gets its status.
func (s shelf) read(w http.ResponseWriter, r *http.Request, operation, subject string, write func(*bufio.Writer, parcel.Shelf) error) error {
	from, err := s.open(r, operation, subject)
	if err != nil {
		return err
	}
	if err := request.Of(r).Memory.Reserve(parcel.ReadMemory); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	out := bufio.NewWriter(w)
	if err := write(out, from); err != nil {
		return err
	}
	return out.Flush() // it returns the first error of all writes
}

// itemsPerRead is how many messages of a list cost as much as a call.
const itemsPerRead = 64

// chargeItem charges for the nth message of a list. A spent budget refuses only the next call, or a long list could
// never be read.
func (s shelf) chargeItem(r *http.Request, n int) {
	if n%itemsPerRead == 0 {
		_ = s.Charge(ratelimit.Read, func(http.ResponseWriter, *http.Request) error { return nil })(nil, r)
	}
}

// comma returns what comes before an item of a list, given the number of earlier items.
func comma(others int) string { return ","[:min(others, 1)] }

func (s shelf) summary(w http.ResponseWriter, r *http.Request) error {
	return s.read(w, r, "summary", "*", func(out *bufio.Writer, from parcel.Shelf) error {
		count := 0
		out.WriteString(`{"messages":[`)
		err := from.Each(r.Context(), func(m parcel.Message) error {
			fmt.Fprintf(out, `%s{"message_id":%q`, comma(count), m.ID)
			count++
			s.chargeItem(r, count)
			if m.Chunked() {
				fmt.Fprintf(out, `,"message_group_id":%q,"sequence_number":%d,"total_chunks":%d`, m.Group, m.Sequence, m.Total)
			}
			return out.WriteByte('}')
		})
		fmt.Fprintf(out, `],"count":%d}`, count)
		return err
	})
}

func (s shelf) message(w http.ResponseWriter, r *http.Request) error {
	return s.read(w, r, "pull_message", r.PathValue("id"), func(out *bufio.Writer, from parcel.Shelf) error {
		m, state, err := from.Message(r.Context(), r.PathValue("id"))
		fmt.Fprintf(out, `{"state":%q`, state)
		if err == nil && state == parcel.Active {
			out.WriteString(`,"message":`)
			err = s.writeMessage(r.Context(), out, m)
		}
		out.WriteString("}")
		return err
	})
}

func (s shelf) chunks(w http.ResponseWriter, r *http.Request) error {
	return s.read(w, r, "chunks", r.PathValue("id"), func(out *bufio.Writer, from parcel.Shelf) error {
		count, complete := 0, false
		out.WriteString(`{"chunks":[`)
		err := from.EachChunk(r.Context(), r.PathValue("id"), func(m parcel.Message) error {
			out.WriteString(comma(count))
			count++
			s.chargeItem(r, count)
			complete = count == m.Total
			return s.writeMessage(r.Context(), out, m)
		})
		fmt.Fprintf(out, `],"complete":%t}`, complete)
		return err
	})
}

func (s shelf) writeMessage(ctx context.Context, out *bufio.Writer, m parcel.Message) error {
	fmt.Fprintf(out, `{"message_id":%q,"envelope":`, m.ID)
	if _, err := out.ReadFrom(s.Parcels.Open(ctx, m.Body)); err != nil {
		return err
	}
	return out.WriteByte('}')
}

func (s shelf) acknowledge(w http.ResponseWriter, r *http.Request) error {
	body, err := decode[struct {
		proof.Proof
		IDs []string `json:"message_ids"`
	}](r, maxAcknowledgement)
	switch {
	case err != nil:
		return err
	case body.Proof != proofIn(r.Header):
		return openpayload.InvalidRequest.Errorf("the body and the headers must have the same proof")
	case slices.ContainsFunc(body.IDs, func(id string) bool { return !openpayload.IsUUID(id) }):
		return openpayload.InvalidRequest.Errorf("message_ids must be UUIDs in lower case")
	}
	from, err := s.open(r, "ack", strings.Join(body.IDs, ","))
	if err != nil {
		return err
	}
	for i := range body.IDs {
		s.chargeItem(r, i+1)
	}
	acked, err := from.Acknowledge(r.Context(), body.IDs)
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, object{"acked": len(acked), "message_ids": append([]string{}, acked...)})
}
