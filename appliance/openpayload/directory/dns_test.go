package directory

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdmail/holdmail/appliance/openpayload"
	"github.com/holdmail/holdmail/storage"
)

func TestRefusalTellsNothingAboutTheZone(t *testing.T) {
	refusals := map[string]bool{}
	for _, answer := range []struct {
		values []string
		err    error
	}{
		{[]string{"private"}, nil},
		{nil, &net.DNSError{Err: "no such host", IsNotFound: true}},
		{nil, &net.DNSError{Err: "server misbehaving", Server: "10.0.0.1:53"}},
	} {
		n := dnsWith(func(context.Context, string) ([]string, error) { return answer.values, answer.err })
		err := n.find(t.Context(), domain, "value", storage.Source{})
		refusals[fmt.Sprint(openpayload.CodeOf(err), ": ", err)] = true
	}
	if want := "dns_verification_failed: the relay does not find the TXT record of this challenge"; len(refusals) != 1 || !refusals[want] {
		t.Errorf("refusals %v, want only %q", refusals, want)
	}
}

func TestLookupsAreLimitedInNumberAndTime(t *testing.T) {
	for _, tt := range []struct {
		name        string
		source      func(i int) storage.Source
		most        int
		forStranger openpayload.Code
	}{
		{"one source", func(int) storage.Source { return storage.Source{Name: "a"} }, maxSourceLookups, accepted},
		{"all of Tor", func(i int) storage.Source { return storage.Source{Name: fmt.Sprint(i), Onion: true} }, maxSourceLookups, accepted},
		{"many sources", func(i int) storage.Source { return storage.Source{Name: fmt.Sprint(i)} }, maxLookups, openpayload.RateLimited},
		{"private addresses", func(int) storage.Source { return storage.Source{} }, maxLookups, openpayload.RateLimited},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := dnsWith(func(ctx context.Context, name string) ([]string, error) {
					if name == "silent.example." {
						<-ctx.Done()
					}
					return []string{"value"}, ctx.Err()
				})
				want := func(name string, from storage.Source, code openpayload.Code) {
					if err := n.find(t.Context(), name, "value", from); openpayload.CodeOf(err) != code {
						t.Errorf("%s for %v: %v, want the code %q", name, from, err, code)
					}
				}
				start := time.Now()
				var g sync.WaitGroup
				for i := range tt.most {
					g.Go(func() { want("silent.example", tt.source(i), openpayload.DNSVerificationFailed) })
				}
				synctest.Wait()
				want(domain, tt.source(tt.most), openpayload.RateLimited)
				want(domain, storage.Source{Name: "stranger"}, tt.forStranger)
				g.Wait()
				if took := time.Since(start); took != lookupTimeout {
					t.Errorf("the look-ups took %v, want %v", took, lookupTimeout)
				}
				want(domain, tt.source(0), accepted)
			})
		})
	}
}
