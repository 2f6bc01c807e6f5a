package node

import (
	"encoding/json"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
)

// lookupPath is where wallets look up DIDs.
const lookupPath = "/api/v1/did/:did"

// resolution is a Gatekeeper's answer to a look-up.
type resolution struct {
	Document         json.RawMessage `json:"didDocument"`
	DocumentMetadata struct{}        `json:"didDocumentMetadata"`
	Metadata         struct {
		Error string `json:"error,omitempty"`
	} `json:"didResolutionMetadata"`
}

// orPeer returns a handler that answers the look-up of a did:peer:2 itself, and leaves other DIDs to next. A node does
// not know that method, and would show the DID to a public resolver.
func orPeer(next api.Handler) api.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		id := r.PathValue("did")
		if !strings.HasPrefix(id, "did:peer:2") {
			return next(w, r)
		}
		memory := callMemory + 100*int64(min(len(id), did.MaxLength)) // the document repeats the DID
		if err := waitForMemory(r, memory); err != nil {
			return err
		}
		defer request.Of(r).Memory.Free(memory)
		return api.JSON(w, http.StatusOK, resolvePeer(did.ID(id)))
	}
}

func resolvePeer(id did.ID) resolution {
	document, err := did.DescribePeer2(id)
	answer := resolution{Document: document}
	if err != nil {
		answer.Document, answer.Metadata.Error = json.RawMessage("{}"), "invalidDid"
	}
	return answer
}
