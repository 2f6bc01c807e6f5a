package readcmd

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/cli/contacts"
	"github.com/holdmail/holdmail/appliance/internal/wallet/notice"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sending"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestTheOutboxDoesNotWaitForTheRelayThatAFetchHasFoundSilent(t *testing.T) {
	var deposits [2]atomic.Int32
	var statuses [2]atomic.Int32
	var relays []string
	for i := range statuses {
		statuses[i].Store(http.StatusGatewayTimeout)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				deposits[i].Add(1)
			}
			w.WriteHeader(int(statuses[i].Load()))
		}))
		defer server.Close()
		relays = append(relays, server.URL)
	}
	r := newReader(t)
	read := r.command(t, "--private --relay "+relays[0])
	to := contacts.Contact{DID: did.PeerAddress(r.AgreementKey().PublicKey(), []byte(r.party.Signing[0].Key.Point), relays...)}
	var writer sending.Writer
	writer.CorrespondentFlags = read.CorrespondentFlags
	writer.Notify = notice.Print
	alarm := func() (sending.Draft, error) { return sending.Draft{Text: "alarm"}, nil }
	_, said := wallettest.Printed(t, func() error {
		wallettest.WantTemporary(t, writer.Send(t.Context(), to, alarm), true)
		deposits[0].Store(0)
		statuses[1].Store(http.StatusAccepted)
		wallettest.WantTemporary(t, read.Run(t.Context()), true)
		return nil
	})
	wallettest.WantSaid(t, said, "has been sent from the outbox")
	if got := deposits[0].Load(); got != 0 {
		t.Errorf("the silent relay has got %d posts, want none", got)
	}
}
