package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"uuid"
)

func TestOpenPayloadIsOffByDefault(t *testing.T) {
	t.Parallel()
	r, ann := startRelay(t), newPayloadOwner()
	wantRefusal(t, ann.prepareRegistration(t, r), http.StatusNotFound)
	wantRefusal(t, r.send(t, request{Method: http.MethodGet, Path: "/registration-status/" + ann.DID}), http.StatusNotFound)
	if out, err := r.command("openpayload", "list").CombinedOutput(); err == nil || !bytes.Contains(out, []byte("HOLDMAIL_OPENPAYLOAD")) {
		t.Errorf("holdmail openpayload list says %q, %v; want the setting", out, err)
	}
}

func TestOpenPayloadRefusals(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload, "HOLDMAIL_PUBLIC_URL=https://relay.example")
	ann, homeless, id := withCacheAt(t, r), newPayloadOwner(), extra{"message_id": uuid.NewV4().String()}
	homeless.register(t, r)
	small := merged(rule("small", extra{"type": "BaseDidDelivery/v1"}), extra{"constraint_overrides": extra{"max_http_envelope_bytes": 1000}})
	ann.setRules(t, r, rule("ads", reject(451)), small)
	first := ann.envelope(10, merged(id, extra{"to": nil, "recipient": ann.DID}))
	r.mustRelay(t, "accepted", first)
	large, _ := ann.chunks(1, 2<<20+1)
	for _, tt := range []struct {
		status         int
		code, envelope string
	}{
		{400, "invalid_json", first + "}"},
		{400, "invalid_envelope", ann.envelope(1, extra{"message_id": "1"})},
		{400, "invalid_tag", ann.envelope(1, extra{"tag": ""})},
		{400, "invalid_ttl", ann.envelope(1, extra{"ttl": "soon"})},
		{400, "invalid_target", ann.envelope(1, extra{"to": ann.DID + "@a@b"})},
		{403, "policy_rejected", ann.envelope(1, extra{"tag": "ads"})},
		{404, "recipient_not_found", newPayloadOwner().envelope(1<<20, nil)},
		{404, "recipient_not_found", ann.envelope(1, extra{"to": "nobody"})},
		{409, "message_conflict", ann.envelope(1<<20, id)},
		{413, "envelope_too_large", ann.envelope(1000, extra{"tag": "small"})},
		{413, "payload_too_large", large[0]},
		{422, "persona_not_active", ann.envelope(1, extra{"to": ann.DID + "@work"})},
		{422, "no_delivery_route", homeless.envelope(1, nil)},
	} {
		a := r.relayEnvelope(t, tt.envelope)
		wantCode(t, a, tt.status, tt.code)
		if bytes.Contains(a.Body, []byte(`"reason_code":451`)) != (tt.status == 403) {
			t.Errorf("answer %s; want the reason code with policy_rejected only", a.Body)
		}
	}
	wantCode(t, r.post(t, "/relay", "text/plain", first), 415, "unsupported_media_type")
	ann.cache(r).want(t, first)
	r.awaitPayloadBytes(t, 4096+int64(len(first)), 4096+int64(len(first)))
	resolution := r.send(t, request{Method: http.MethodGet, Path: "/delivery-resolution/" + ann.DID + "?tag=small"})
	if !bytes.Contains(resolution.Body, []byte(`"max_chunk_bytes":1000,`)) || !bytes.Contains(resolution.Body, []byte(`"rule_id":"rule-small"`)) {
		t.Errorf("the resolution is %s; want the rule and its constraints", resolution.Body)
	}
}

func TestOpenPayloadLargestEnvelopeIsNotHeldInMemory(t *testing.T) {
	t.Parallel()
	const largest = 26_214_400
	r := newRelay(t, withOpenPayload)
	r.Run = []string{binary}
	r.start(t)
	ann := withCacheAt(t, r)
	e := ann.envelope(16<<20, nil)
	e = e[:len(e)-1] + strings.Repeat(" ", largest-len(e)) + "}"
	before := r.anonymous(t)
	peak := peakDuring(t, r, func() {
		r.mustRelay(t, "accepted", e)
		ann.cache(r).want(t, e)
	})
	t.Logf("it took %.1f MiB", mebibytes(peak-before))
	if peak-before > 23<<20 { // this includes 12 MiB of garbage, and twice the redo log while it is created
		t.Errorf("an envelope of 25 MiB took %.0f MiB of memory", mebibytes(peak-before))
	}
	conn := beginEnvelope(t, r, largest+1, "")
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	wantCode(t, readAnswer(t, resp), http.StatusRequestEntityTooLarge, "envelope_too_large")
}

// beginEnvelope sends the first part of an envelope of this length.
func beginEnvelope(t *testing.T, r *relay, length int, part string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(r.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "POST /relay HTTP/1.1\r\nHost: relay\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", length, part)
	return conn
}

func TestOpenPayloadUnfinishedBodiesAreRemoved(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload)
	e := withCacheAt(t, r).envelope(3<<20, nil)
	for _, breakOff := range []func(net.Conn){
		func(conn net.Conn) { conn.Close() },
		func(net.Conn) { r.kill(t); r.start(t) },
	} {
		conn := beginEnvelope(t, r, len(e), e[:2<<20])
		r.awaitPayloadBytes(t, 1<<20, 2<<20)
		breakOff(conn)
		r.awaitPayloadBytes(t, 0, 0)
	}
}

func TestOpenPayloadSetIsDeliveredOnceAndWholeDespiteKills(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload)
	ann := newPayloadOwner()
	ann.register(t, r, payloadService("Cache", r), payloadService("Archive", r))
	set, group := ann.chunks(6, 600<<10)
	r.mustRelay(t, "staged", set[5], set[0], set[3], set[0])
	r.kill(t)
	r.start(t)
	r.mustRelay(t, "staged", set[1], set[4], set[5])
	for _, other := range []extra{{"sequence_number": 1}, {"total_chunks": 7}, {"tag": "other"}, {"ttl": "1h"}} {
		chunk := ann.envelope(1, merged(extra{"message_group_id": group, "sequence_number": 2, "total_chunks": 6}, other))
		wantCode(t, r.relayEnvelope(t, chunk), http.StatusConflict, "chunk_conflict")
	}
	wantCode(t, r.relayEnvelope(t, strings.Replace(set[1], `"sequence_number":1`, `"sequence_number":2`, 1)), http.StatusConflict, "chunk_conflict")
	ann.cache(r).want(t)

	r.mustRelay(t, "chunk_set_delivered", set[2])
	r.kill(t)
	r.start(t)
	ann.cache(r).want(t, set...)
	ann.cache(r).acknowledgeAll(t)
	r.mustRelay(t, "chunk_set_delivered", set...)
	ann.cache(r).want(t)
	ann.archive(r).want(t, set...)
	ann.archive(r).acknowledgeAll(t)
	r.awaitPayloadBytes(t, 6<<10, 6<<10) // for the ids
}

// relayUntilRefused returns the envelopes of a size that were accepted before the first refusal, and that refusal.
func relayUntilRefused(t *testing.T, r *relay, to payloadOwner, size int) (accepted []string, refusal answer) {
	t.Helper()
	for range 5000 {
		e := to.envelope(size, nil)
		if refusal = r.relayEnvelope(t, e); refusal.Status != http.StatusAccepted {
			break
		}
		accepted = append(accepted, e)
	}
	return accepted, refusal
}

func TestOpenPayloadTakesNothingFromMail(t *testing.T) {
	t.Parallel()
	for code, tt := range map[string]struct {
		status int
		env    string
	}{
		"storage_full": {http.StatusInsufficientStorage, "HOLDMAIL_OPENPAYLOAD_MAX_BYTES=2mb"},
		"rate_limited": {http.StatusTooManyRequests, "HOLDMAIL_OPENPAYLOAD_SEND_BYTES=1mb"},
	} {
		r := startRelay(t, withOpenPayload, tt.env, "HOLDMAIL_RATE_LIMIT=on", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400",
			"ARCHON_DIDCOMM_MAX_TOTAL_BYTES=200000", "ARCHON_DRAWBRIDGE_DIDCOMM_DEPOSIT_GLOBAL_BYTES=200000", "ARCHON_DRAWBRIDGE_DIDCOMM_READ_GLOBAL=10")
		ann, bob := withCacheAt(t, r), newWallet(t)
		accepted, refusal := relayUntilRefused(t, r, ann, 20_000)
		if wantCode(t, refusal, tt.status, code); len(accepted) < 30 {
			t.Errorf("%s came after %d envelopes, want at least 30", code, len(accepted))
		}
		ann.cache(r).want(t, accepted...)
		mail := envelope(100_000, "mail", bob)
		if _, err := r.deposit(mail); err != nil {
			t.Fatalf("mail is refused after %s: %v", code, err)
		}
		wantEnvelopes(t, r, bob, []string{string(mail)})
	}
}

// The body is on the disk before its copies are charged.
func TestOpenPayloadRefusalGivesNoBudgetBack(t *testing.T) {
	t.Parallel()
	r := startRelay(t, withOpenPayload, "HOLDMAIL_OPENPAYLOAD_SEND_BYTES=1mb", "HOLDMAIL_RATE_LIMIT=on", "ARCHON_DRAWBRIDGE_DIDCOMM_RATE_LIMIT_WINDOW=86400")
	ann, bob := newPayloadOwner(), withCacheAt(t, r)
	ann.register(t, r, payloadService("Cache", &relay{URL: "https://other.example"}))
	r.mustRelay(t, "accepted", bob.envelope(1<<20, nil))
	wantCode(t, r.relayEnvelope(t, ann.envelope(2<<20-1000, nil)), http.StatusTooManyRequests, "rate_limited") // of 4 MiB for all
	wantCode(t, r.relayEnvelope(t, bob.envelope(1, nil)), http.StatusTooManyRequests, "rate_limited")
}
