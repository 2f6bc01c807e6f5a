//go:build slow

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestTheInboxPrefersTheShortLinkAtTheRelayOfThisMachine(t *testing.T) {
	t.Parallel()
	for root, setting := range map[string]string{
		"https://relay.invalid":       "HOLDMAIL_PUBLIC_URL=https://relay.invalid",
		"http://" + unservedOnionName: "HOLDMAIL_ONION_NAME=" + unservedOnionName,
	} {
		owners := filepath.Join(t.TempDir(), "owners")
		putFile(t, owners, "*\n")
		r := startRelay(t, setting, "HOLDMAIL_MAILBOXES="+owners)
		ann := newPenPal(t, setting, "ARCHON_DIDCOMM_PORT="+strings.TrimPrefix(r.URL, "http://127.0.0.1:")).at(t, root)
		r.stop(t)
		putFile(t, owners, string(ann.DID)+" #/to/ann\n")
		r.start(t)
		link, _ := ann.inbox(t)
		page := wallettest.OpenPage(t, link)
		eventually(t, 3*time.Minute, func() (bool, string) {
			got := wallettest.Ask[struct {
				OwnLink struct {
					URL     string
					IsLocal bool
				}
			}](t, page, "state", map[string]bool{"isVisible": true}).OwnLink
			isShort := strings.HasPrefix(got.URL, root+"/") && strings.HasSuffix(got.URL, "/to/ann")
			return isShort && !got.IsLocal, fmt.Sprintf("the link at %s is %+v", root, got)
		})
	}
}
