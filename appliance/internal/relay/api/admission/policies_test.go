package admission

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit"
	"github.com/holdmail/holdmail/ratelimit/membudget"
	"github.com/holdmail/holdmail/storage"
)

// onePolicy is a store that has the same record for every scope.
type onePolicy struct {
	bytes        int64
	copies, uses int
}

func (s *onePolicy) ReadPolicies(_ context.Context, read storage.PolicyRead, _ ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	if s.bytes > read.MaxBytes {
		return nil, &storage.PolicySizeError{Bytes: s.bytes}
	}
	if s.copies++; read.ForMail {
		s.uses++
	}
	return []storage.PolicyRecord{{Revision: 1, Document: make([]byte, s.bytes)}}, nil
}

func (s *onePolicy) Personas(context.Context, string) iter.Seq2[storage.PolicyRecord, error] {
	return func(yield func(storage.PolicyRecord, error) bool) {
		yield(storage.PolicyRecord{Revision: 1, Document: make([]byte, s.bytes)}, nil)
	}
}

// contextOf returns the context of a request that is charged as a read, and may take memory from a budget.
func contextOf(t *testing.T, a *Admission, method string, memory *membudget.Budget) context.Context {
	t.Helper()
	info := &request.Info{}
	if memory != nil {
		info.Memory = memory.Open(nil)
		info.Memory.Received()
	}
	info.Received = httptest.NewRequestWithContext(request.NewContext(t.Context(), info), method, "/", nil)
	if err := a.Charge(ratelimit.Read, func(http.ResponseWriter, *http.Request) error { return nil })(nil, info.Received); err != nil {
		t.Fatal(err)
	}
	return info.Received.Context()
}

func withDeposits(bytes int64) *Admission {
	return newTestAPI(perMinute(100, 100), perMinute(bytes, bytes)).admission
}

func isTooMany(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Status == http.StatusTooManyRequests
}

func TestOnlyMailIsAUseOfAPolicy(t *testing.T) {
	for _, tt := range []struct {
		method  string
		forMail bool
		uses    int
	}{{"POST", true, 1}, {"GET", true, 0}, {"HEAD", true, 0}, {"POST", false, 0}} {
		store := &onePolicy{bytes: 10}
		if _, err := (PolicyReader{Store: store, ForMail: tt.forMail}).Policies(contextOf(t, nil, tt.method, nil)); err != nil || store.uses != tt.uses {
			t.Errorf("%+v: %d uses, %v", tt, store.uses, err)
		}
	}
}

func TestLargePoliciesArePaidForBeforeTheyAreCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, store := withDeposits(250_000), &onePolicy{bytes: 100_000}
		reader := PolicyReader{Store: store, LookupMemory: 1 << 20}
		if err := a.ChargeRest(contextOf(t, a, "POST", nil), 1); err != nil { // only a full budget can be exceeded
			t.Fatal(err)
		}
		for _, method := range []string{"GET", "POST"} {
			ctx := contextOf(t, a, method, nil)
			if _, err := reader.Policies(ctx); err != nil {
				t.Fatalf("%s: %v", method, err)
			}
			if err := a.ChargeRest(ctx, 1<<20); !isTooMany(err) { // gives nothing back
				t.Fatalf("a charge above the budget: %v, want 429", err)
			}
		}
		if _, err := reader.Policies(contextOf(t, a, "POST", nil)); !isTooMany(err) || store.copies != 2 {
			t.Errorf("above the budget: %v after %d copies, want 429 after 2", err, store.copies)
		}
		for method, want := range map[string]bool{"GET": true, "POST": false} {
			for _, err := range reader.Personas(contextOf(t, a, method, nil), "work") {
				if isTooMany(err) != want {
					t.Errorf("the personas for a %s: %v; want a refusal: %v", method, err, want)
				}
			}
		}
		store.bytes = smallPolicies
		if _, err := reader.Policies(contextOf(t, a, "GET", nil)); err != nil {
			t.Errorf("a small policy: %v", err)
		}
	})
}

func TestLargePoliciesTakeMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := membudget.NewBudget(8 << 20)
		reader := PolicyReader{Store: &onePolicy{bytes: 1 << 20}, LookupMemory: 5 << 20}
		for i, want := range []error{nil, nil, membudget.ErrBusy} {
			if _, err := reader.Policies(contextOf(t, nil, "GET", memory)); !errors.Is(err, want) {
				t.Errorf("GET %d at the same time: %v, want %v", i+1, err, want)
			}
		}
		deposit := contextOf(t, nil, "POST", memory)
		for i := range 10 {
			if _, err := reader.Policies(deposit); err != nil {
				t.Fatalf("read %d of a deposit beside them: %v", i+1, err)
			}
		}
		if _, err := reader.Policies(contextOf(t, nil, "POST", memory)); !errors.Is(err, membudget.ErrBusy) {
			t.Errorf("a deposit above the budget: %v, want %v", err, membudget.ErrBusy)
		}
	})
}
