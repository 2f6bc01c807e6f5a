package didcomm

import (
	"encoding/json/jsontext"
	"net/http"
	"strconv"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

const (
	// maxSaved is how many ids of the member "saved" count. The other messages come with their envelopes.
	maxSaved = 10_000
	// savedMemory is the memory that one of these ids needs, in bytes.
	savedMemory = 96
)

// savedIDs returns the ids of the messages that the client has saved and left here. It returns nil without the member.
func (s signedRequest) savedIDs() (map[string]bool, error) {
	if s.saved == nil {
		return nil, nil
	}
	ids := map[string]bool{}
	ok := api.Items(s.saved, func(item jsontext.Value) {
		if id, _ := api.String(item); len(id) == idLength && len(ids) < maxSaved {
			ids[id] = true
		}
	})
	if !ok {
		return nil, badRequest("saved must be an array of ids")
	}
	return ids, nil
}

// tellRoom tells a client that leaves mail here how much one sender may leave.
func (a *API) tellRoom(w http.ResponseWriter, q query) {
	if q.saved != nil && a.Room != nil {
		w.Header().Set("Holdmail-Room", strconv.FormatInt(a.Room(q.owner), 10))
	}
}
