package didcomm

import (
	"bytes"
	"context"
	"errors"
	"net/http"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/holdmail/holdmail/appliance/policy"
	"github.com/holdmail/holdmail/storage"
)

// maxSizes is the number of owners of a persona up to which their limits are compared for each deposit.
const maxSizes = 16

// maxSizeDocument ends that comparison at a larger record, which the deposit has not paid for yet.
const maxSizeDocument = 64 << 10

// checkDeclaredSize refuses an envelope for a persona before its body is read, if the declared length shows
// that it is larger than each owner of such a persona allows. The recipients themselves are in the body.
//
// A relay with a list of owners reads the body first: strangers could otherwise find out which personas
// its owners have.
func (a *API) checkDeclaredSize(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("persona")
	if name == "" || a.Policies == nil || a.Serves != nil || !isPacked(r.Header.Get("Content-Type")) || r.Header.Get("Content-Encoding") != "" {
		return nil
	}
	name, err := policy.ParsePersona(name)
	if err != nil {
		return nil // the mailbox refuses it
	}
	largest, err := a.largestEnvelope(r.Context(), name)
	if err != nil || largest == 0 || r.ContentLength <= largest {
		return err
	}
	e := tooLarge(w, largest)
	e.Close = true
	return e
}

// largestEnvelope returns the size of the largest envelope that an owner of the persona accepts, in bytes.
// It returns 0 if the size is not limited, and if there are too many owners to compare.
func (a *API) largestEnvelope(ctx context.Context, persona string) (largest int64, err error) {
	n := 0
	for record, err := range a.Policies.Personas(ctx, persona) {
		if errors.Is(err, storage.ErrDamaged) {
			return 0, nil // a damaged policy is ignored
		}
		if err != nil {
			return 0, err
		}
		limit := constraintsOf(record).MaxEnvelopeBytes
		n++
		if limit == 0 || n > maxSizes || len(record.Document) > maxSizeDocument {
			return 0, nil
		}
		largest = max(largest, limit)
	}
	return largest, nil
}

// constraintsOf returns the constraints in a record. They are its first member, so that the policy need not
// be parsed.
func constraintsOf(record storage.PolicyRecord) (c policy.Constraints) {
	in := jsontext.NewDecoder(bytes.NewBuffer(record.Document))
	_, _ = in.ReadToken() // the opening brace
	if name, err := in.ReadToken(); err != nil || name.String() != "constraints" || json.UnmarshalDecode(in, &c) != nil {
		return policy.Constraints{}
	}
	return c
}
