package server

import (
	"net/http"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/relay/openpayload/directory"
	"github.com/holdmail/holdmail/storage/table"
)

func TestOnlyTheSettingOpenLetsAClientReceiveLiveWithoutAToken(t *testing.T) {
	const id = "did:openpayload:ann"
	// A client that may connect is asked to upgrade to a WebSocket.
	for setting, want := range map[string]int{"off": http.StatusNotFound, "token": http.StatusForbidden, "open": http.StatusUpgradeRequired} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			c := memoryConfig(t)
			c.OpenPayload.On, c.OpenPayload.Live = true, setting
			url, stop := start(t, c, func(a *Appliance) {
				err := a.openPayload.directory.Table.Update(t.Context(), func(tx *table.Tx) error {
					tx.Put(table.DIDs+id, directory.Record{DID: id, Box: "box"})
					return nil
				})
				if err != nil {
					t.Fatal(err)
				}
			})
			defer stop()
			res, err := http.Get(url + "/ws/" + id + "/phone")
			if got := body(res, err); err != nil || res.StatusCode != want {
				t.Errorf("the answer is %s, want the status %d", got, want)
			}
		})
	}
}
