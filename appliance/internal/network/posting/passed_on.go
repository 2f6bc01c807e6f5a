package posting

import (
	"net/http"
	"strconv"

	"github.com/holdmail/holdmail/appliance/internal/network/verdict"
)

// RefusedWithHeader has the status with which the other relay itself has refused a delivery. The answer lacks it
// if that status may be a proxy's.
const RefusedWithHeader = "Holdmail-Refused-With"

// RefusedWith returns the status with which the recipient's relay has refused an envelope, according to the answer to a
// delivery with the header h. It returns 0 if the answer does not show that this relay has refused.
func (a Answer) RefusedWith(h http.Header) int {
	if a.Status == http.StatusBadGateway {
		status, err := strconv.Atoi(h.Get(RefusedWithHeader))
		if err != nil || status < 400 || status > 599 {
			return 0
		}
		return status
	}
	// The delivering relay may have the recipient's mailbox itself.
	limit := a.Limit(h).Name
	if verdict.RefusesEnvelope(a.Body) || limit == Policy || limit == Space {
		return a.Status
	}
	return 0
}
