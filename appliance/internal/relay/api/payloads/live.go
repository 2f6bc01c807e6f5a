package payloads

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload"
	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/live"
)

const maxDevice = 256 // bytes

// receiveLive pushes new envelopes to the client until it leaves.
func (a *API) receiveLive(w http.ResponseWriter, r *http.Request) error {
	if a.Live == nil {
		return openpayload.NotFound.Errorf("live receive is off at this relay: see HOLDMAIL_OPENPAYLOAD_LIVE")
	}
	device := deviceIn(r)
	if strings.TrimSpace(device) == "" || len(device) > maxDevice || api.HasBody(r) {
		return openpayload.InvalidRequest.Errorf("want a request without a body, for a device of 1 to %d bytes", maxDevice)
	}
	box, err := a.liveBox(r.Context(), r)
	if err != nil {
		return err
	}
	return a.Live.Serve(w, r, live.Client{
		Box: box, Key: r.PathValue("did") + "::" + device, Limits: a.LiveLimits(r),
		Check: func(ctx context.Context) error {
			_, err := a.liveBox(ctx, r)
			return err
		},
	})
}

// liveBox returns the box of the DID in the path, if the client may receive its messages now. The public tool can send
// a token only in the path.
func (a *API) liveBox(ctx context.Context, r *http.Request) (string, error) {
	owner, err := a.Directory.Active(ctx, r.PathValue("did"))
	if err != nil {
		return "", err
	}
	token := cmp.Or(r.PathValue("token"), r.URL.Query().Get("token"), strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	if !a.LiveOpen && !owner.HasToken(token) {
		return "", openpayload.NotAuthorized.Errorf("live receive needs a token for this DID from the operator of the relay")
	}
	return owner.Box, owner.CheckDevice(deviceIn(r))
}
