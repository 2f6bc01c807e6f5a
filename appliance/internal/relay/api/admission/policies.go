package admission

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/request"
	"github.com/holdmail/holdmail/ratelimit/quota"
	"github.com/holdmail/holdmail/storage"
)

const (
	// smallPolicies is the size, in bytes, up to which the delivery policies of a request need no charge in advance.
	smallPolicies = 64 << 10

	// policyCopies is how often a policy is in memory while it is used: as stored, and parsed or encoded.
	policyCopies = 2

	// maxDepositPolicies is the most memory that a deposit reserves for policies, in bytes. With more, a large
	// envelope could never be within the limit of its source. The deposit budget limits the rest.
	maxDepositPolicies = 2 << 20

	// policyWait is how long a request waits for memory for policies.
	policyWait = 10 * time.Second
)

// ChargePolicies charges a request for work on delivery policies of this size, in bytes, before it is done. Large
// policies cost as much as a deposit of their size, whatever the class of the request, and the charge stays
// even if the request is refused later.
func ChargePolicies(ctx context.Context, bytes int64) error {
	receipt := request.FromContext(ctx).Receipt
	if receipt == nil || bytes <= smallPolicies {
		return nil
	}
	if err := receipt.More(bytes); err != nil {
		return refusal(err, false)
	}
	receipt.Keep()
	return nil
}

// PolicyStore is the part of a storage engine that PolicyReader calls.
type PolicyStore interface {
	// ReadPolicies returns the record of each scope, or a *storage.PolicySizeError.
	ReadPolicies(ctx context.Context, read storage.PolicyRead, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error)
	// Personas yields what each owner has set for its persona of this name.
	Personas(ctx context.Context, name string) iter.Seq2[storage.PolicyRecord, error]
}

// PolicyReader reads delivery policies for requests, which pay for large ones with their budgets and their memory.
type PolicyReader struct {
	Store PolicyStore
	// ForMail means that reads count as a use of the policies, except the reads of a GET or HEAD.
	ForMail bool
	// LookupMemory is how many bytes all GET requests for large policies may hold together. Their clients can be slow
	// to read the answer, and must leave the rest to mail.
	LookupMemory int64
}

// Policies returns the record of each scope. A request that cannot pay for them causes no copy.
func (p PolicyReader) Policies(ctx context.Context, scopes ...storage.PolicyScope) ([]storage.PolicyRecord, error) {
	read := storage.PolicyRead{ForMail: p.ForMail && !isLookup(ctx), MaxBytes: smallPolicies}
	for {
		records, err := p.Store.ReadPolicies(ctx, read, scopes...)
		size, large := errors.AsType[*storage.PolicySizeError](err)
		if !large {
			return records, err
		}
		if err := p.admit(ctx, size.Bytes); err != nil {
			return nil, err
		}
		read.MaxBytes = size.Bytes
	}
}

// Personas yields what each owner has set for its persona of this name. Only a GET or HEAD pays for it: anybody
// could otherwise make mail for the personas of others expensive.
func (p PolicyReader) Personas(ctx context.Context, name string) iter.Seq2[storage.PolicyRecord, error] {
	return func(yield func(storage.PolicyRecord, error) bool) {
		var bytes int64
		for record, err := range p.Store.Personas(ctx, name) {
			bytes += int64(len(record.Document))
			if err == nil && bytes > smallPolicies && isLookup(ctx) {
				err = p.admit(ctx, bytes)
			}
			if !yield(record, err) || err != nil {
				return
			}
		}
	}
}

// admit charges a request for large policies, and reserves their memory.
func (p PolicyReader) admit(ctx context.Context, bytes int64) error {
	if err := ChargePolicies(ctx, bytes); err != nil {
		return err
	}
	memory, most := request.FromContext(ctx).Memory, int64(maxDepositPolicies)
	if isLookup(ctx) {
		if err := memory.Transfer(quota.Limit{Name: "large policies", Max: p.LookupMemory}); err != nil {
			return err
		}
		most = p.LookupMemory / 2
	}
	ctx, cancel := context.WithTimeout(ctx, policyWait)
	defer cancel()
	return memory.WaitForScratch(ctx, min(policyCopies*bytes, most))
}

// isLookup reports whether ctx belongs to a request that only asks for something.
func isLookup(ctx context.Context) bool {
	r := request.FromContext(ctx).Received
	return r != nil && (r.Method == http.MethodGet || r.Method == http.MethodHead)
}
