package did

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
)

// Invitation returns a link that invites to write to id, in the protocol out-of-band 2.0. It begins with endpoint, and is
// the same each time.
func (id ID) Invitation(endpoint string) string {
	const format = `{"type":"https://didcomm.org/out-of-band/2.0/invitation","id":"%x","from":%s,"body":{"accept":["didcomm/v2"]}}`
	sum := sha256.Sum256([]byte(id))
	from, _ := json.Marshal(string(id))                // each string can be encoded
	message := fmt.Appendf(nil, format, sum[:6], from) // the id is short, for the sake of the QR code
	return endpoint + "?_oob=" + base64.RawURLEncoding.EncodeToString(message)
}
