package transport

import (
	"cmp"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// Sizes in bytes.
const (
	usualUploadLimit = 5 << 20 // a relay's default
	usualProxyLimit  = 1 << 20 // nginx's default
	// overhead is enough for the DIDs, keys and file names in an envelope, and for the proof in a delivery.
	overhead = 4 << 10
)

// messageSize is the size of an encrypted message, in bytes.
type messageSize struct {
	posted    int64
	unwrapped int64 // without the forwards for mediators; 0 means the same
}

// whatFits tells the sender of a message that is too large how large its files may be. The advice names the setting that decides that.
func (m messageSize) whatFits(refused *client.Error) (fits, advice string) {
	named := refused.LimitBytes > 0 && refused.LimitBytes < m.posted+overhead // a larger limit cannot be the cause
	const (
		unnamed = "the refusal names no size: "
		policy  = "the recipient can raise max_http_envelope_bytes or max_unchunked_message_bytes in the delivery policy"
		either  = "the operator can raise client_max_body_size of nginx or ARCHON_DIDCOMM_UPLOAD_LIMIT"
	)
	switch {
	case named && refused.Limit == "policy":
		return m.filesWithin(refused.LimitBytes), ", and " + policy
	case named:
		return m.filesWithin(refused.LimitBytes), ", and its operator can raise ARCHON_DIDCOMM_UPLOAD_LIMIT"
	case refused.Limit == "policy":
		return unnamed + "try smaller files", ", or " + policy
	case m.posted > usualUploadLimit:
		return unnamed + "by default, " + m.filesWithin(usualUploadLimit) + ", and behind a proxy " + m.filesWithin(usualProxyLimit), "; " + either
	case m.posted > usualProxyLimit:
		return unnamed + "behind a proxy with its defaults, " + m.filesWithin(usualProxyLimit), ", and " + either
	}
	return unnamed + "try smaller files", ", or " + either
}

// filesWithin describes the total size of the attachments that fit in a request of limit bytes. A file is encoded in
// base64 twice: as an attachment, and when it is encrypted.
func (m messageSize) filesWithin(limit int64) string {
	share := float64(cmp.Or(m.unwrapped, m.posted)) / float64(m.posted)
	fits := (int64(float64(limit)*share) - overhead) * 9 / 16
	if fits < 1<<10 {
		return "at most a short text fits"
	}
	return "files of up to " + cli.FileSize(fits) + " in total fit"
}
