package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/relay/dispatch"
	"github.com/holdmail/holdmail/appliance/internal/relay/engine"
	"github.com/holdmail/holdmail/appliance/internal/relay/owners"
	"github.com/holdmail/holdmail/storage"
)

func TestAListedOwnerSetsAPolicyAfterStrangersHaveFilledTheRoom(t *testing.T) {
	c := memoryConfig(t)
	opened, err := engine.Open(t.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	store := (&Appliance{config: c, stores: opened, dispatch: dispatch.New(dispatch.Options{}), owners: owners.New([]did.ID{"did:cid:ann"})}).policiesForClients()
	largest := storage.PolicyRecord{Revision: 1, Document: make([]byte, 2<<20-storage.PolicyRecordBytes)}
	set := func(recipient string, from storage.Source) error {
		return store.SetPolicy(t.Context(), storage.PolicyScope{Recipient: recipient}, largest, from)
	}
	tor := storage.Source{Onion: true}
	for i, from := range []storage.Source{tor, {}, {}, {}, {}, {}} {
		if err := set(fmt.Sprint("did:cid:stranger", i), from); err != nil {
			t.Fatal(err)
		}
	}
	if err := set("did:cid:bob", storage.Source{}); !errors.Is(err, storage.ErrFull) {
		t.Errorf("a stranger in the last quarter: %v, want %v", err, storage.ErrFull)
	}
	if err := set("did:cid:ann", tor); err != nil {
		t.Errorf("a listed owner with the source of a stranger: %v", err)
	}
}

// useCounter counts the reads of policies for mail.
type useCounter struct {
	engine.MailStore
	uses int
}

func (s *useCounter) ReadPolicies(ctx context.Context, read storage.PolicyRead, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	if read.ForMail {
		s.uses++
	}
	return s.MailStore.ReadPolicies(ctx, read, scopes...)
}

func TestADepositUsesAPolicyAndAGetDoesNot(t *testing.T) {
	a, err := New(t.Context(), memoryConfig(t), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	store := &useCounter{MailStore: a.stores.Mailbox}
	a.stores.Mailbox = store
	a.dispatch = a.newDispatch()
	relay := a.newHandler()
	relay.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/delivery-policies/dids/did:cid:ann", nil))
	if store.uses != 0 {
		t.Errorf("%d uses after a GET, want 0", store.uses)
	}
	deposit := httptest.NewRequest(http.MethodPost, "/api/v1/messages", strings.NewReader(`{"protected":"e30","ciphertext":"eA","recipients":[{"header":{"kid":"did:cid:ann#k"}}]}`))
	deposit.Header.Set("Content-Type", "application/didcomm-encrypted+json")
	answer := httptest.NewRecorder()
	if relay.ServeHTTP(answer, deposit); store.uses != 1 {
		t.Errorf("%d uses after a deposit (%d %s), want 1", store.uses, answer.Code, answer.Body)
	}
}
