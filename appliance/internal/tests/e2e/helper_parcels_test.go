//go:build slow

package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
)

// parcels sends OpenPayload messages and sets of chunks to one owner, acknowledges them, and knows what the relay
// must have at each moment.
type parcels struct {
	owner   payloadOwner
	history *history             // of the cache, in which a set appears with its last chunk
	size    func(*rand.Rand) int // of a ciphertext

	mu   sync.Mutex            // guards the rest
	keys map[string]messageKey // of what may be in the cache, by message id
	sets []*chunkSet
}

// chunkSet is a set whose chunks are sent in order.
type chunkSet struct {
	group    string
	chunks   []string
	answered []int // when, for the first chunks
}

func newParcels(owner payloadOwner, now func() int) *parcels {
	return &parcels{owner: owner, history: newHistory(now), size: payloadSize, keys: map[string]messageKey{}}
}

// payloadSize returns the size of a ciphertext. Some are so large that the relay stores them in several commits.
func payloadSize(rnd *rand.Rand) int {
	if rnd.IntN(40) == 0 {
		return 300_000 + rnd.IntN(300_000)
	}
	return 500 + rnd.IntN(20_000)
}

// send sends a message or a set. One set in four stays without its last chunk.
func (p *parcels) send(r *relay, rnd *rand.Rand) error {
	if rnd.IntN(2) == 0 {
		message := p.owner.envelope(p.size(rnd), nil)
		return p.deliver(r, "an OpenPayload message", message)
	}
	set := new(chunkSet)
	set.chunks, set.group = p.owner.chunks(2+rnd.IntN(3), p.size(rnd))
	p.mu.Lock()
	p.sets = append(p.sets, set)
	p.mu.Unlock()
	for _, chunk := range set.chunks[:len(set.chunks)-1] {
		if err := r.tryRelay(chunk); err != nil {
			return err
		}
		set.answered = append(set.answered, p.history.now())
	}
	if rnd.IntN(4) == 0 {
		return nil
	}
	err := p.deliver(r, "a chunk of the set "+set.group, set.chunks...)
	if err == nil {
		set.answered = append(set.answered, p.history.now())
	}
	return err
}

// deliver sends the last of the envelopes, which puts all of them into the cache.
func (p *parcels) deliver(r *relay, name string, envelopes ...string) error {
	var keys []messageKey
	p.mu.Lock()
	for _, e := range envelopes {
		keys = append(keys, p.keyOf(e))
		p.keys[payloadID(e)] = p.keyOf(e)
	}
	p.mu.Unlock()
	p.history.sending(name, keys...)
	err := r.tryRelay(envelopes[len(envelopes)-1])
	if err == nil {
		p.history.accepted(keys...)
	}
	return err
}

func (p *parcels) keyOf(envelope string) messageKey { return keyOf(wallet{DID: p.owner.DID}, envelope) }

func payloadID(envelope string) string {
	_, rest, _ := strings.Cut(envelope, `"message_id":"`)
	id, _, _ := strings.Cut(rest, `"`)
	return id
}

// collect acknowledges some of the envelopes in the cache, also single chunks of a set, and leaves at least five.
func (p *parcels) collect(r *relay, rnd *rand.Rand) error {
	cache := p.owner.cache(r)
	var listed struct{ Messages []shelvedMessage }
	if err := r.tryPayloadCall(cache.summary(), &listed); err != nil || len(listed.Messages) <= 5 {
		return err
	}
	ids, keys := []string{}, []messageKey{}
	for _, i := range rnd.Perm(len(listed.Messages))[5:] {
		id := listed.Messages[i].ID
		p.mu.Lock()
		key, sent := p.keys[id]
		p.mu.Unlock()
		if !sent {
			return &refusal{Message: "the cache has " + id + ", which is acknowledged or in an incomplete set"}
		}
		ids, keys = append(ids, id), append(keys, key)
	}
	p.history.removing(keys...)
	var done struct{ Acked int }
	if err := r.tryPayloadCall(cache.request("/ack", "ack", strings.Join(ids, ",")), &done); err != nil {
		return err
	}
	p.history.removed(keys...)
	p.forget(ids)
	if done.Acked != len(ids) {
		return &refusal{Message: fmt.Sprintf("%d of %d envelopes were acknowledged", done.Acked, len(ids))}
	}
	return nil
}

func (p *parcels) forget(ids []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		delete(p.keys, id)
	}
}

// audit compares a relay with what was answered up to a moment. The cache must have each accepted envelope byte for
// byte, and none that was acknowledged. Then audit completes the sets that lacked chunks. Nothing may be sent meanwhile.
func (p *parcels) audit(t testing.TB, r *relay, moment int) {
	t.Helper()
	var found []messageKey
	for _, e := range p.owner.cache(r).envelopes(t) {
		found = append(found, p.keyOf(e))
	}
	p.history.compare(t, moment, found)
	for _, set := range p.sets {
		staged, _ := slices.BinarySearch(set.answered, moment+1)
		if 0 < staged && staged < len(set.chunks) && !p.mayBeAcknowledged(set, moment) {
			p.complete(t, r, set, staged)
		}
	}
}

// mayBeAcknowledged reports whether the owner had begun to acknowledge chunks of a set before a moment.
func (p *parcels) mayBeAcknowledged(set *chunkSet, moment int) bool {
	return slices.ContainsFunc(set.chunks, func(chunk string) bool {
		i := p.history.items[p.keyOf(chunk)]
		return i != nil && i.removal.sent < moment
	})
}

// complete sends the chunks of a set that follow the staged ones. The relay must then have the whole set.
func (p *parcels) complete(t testing.TB, r *relay, set *chunkSet, staged int) {
	t.Helper()
	for _, chunk := range set.chunks[staged:] {
		if err := r.tryRelay(chunk); err != nil {
			t.Fatalf("completing the set %s: %v\n%s", set.group, err, r.log)
		}
	}
	a := r.send(t, p.owner.cache(r).request("/chunks/"+p.owner.DID+"/"+set.group, "chunks", set.group))
	var got []string
	for _, m := range decoded[struct{ Chunks []shelvedMessage }](t, a).Chunks {
		got = append(got, string(m.Envelope))
	}
	if !slices.Equal(got, set.chunks) {
		t.Errorf("%d chunks of the set %s were staged, and the rest does not complete it: the cache has %d of %d, or other bytes",
			staged, set.group, len(got), len(set.chunks))
	}
}

func (r *relay) tryRelay(envelope string) error {
	return r.tryPayloadCall(request{http.MethodPost, "/relay", header("Content-Type", "application/json"), envelope}, &struct{}{})
}

// tryPayloadCall decodes a 2xx into out. Any other answer is a *refusal.
func (r *relay) tryPayloadCall(q request, out any) error {
	req, err := http.NewRequest(q.Method, r.URL+q.Path, strings.NewReader(q.Body))
	if err != nil {
		return err
	}
	for name, value := range q.Header {
		req.Header.Set(name, value)
	}
	a, err := r.do(req)
	if err != nil {
		return err
	}
	if a.Status/100 != 2 {
		return &refusal{a.Status, string(a.Body), a.Header.Get("Retry-After")}
	}
	return json.Unmarshal(a.Body, out)
}
