package openpayload

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

const (
	someID = "11111111-1111-4111-8111-11111111111a"
	head   = `{"message_id":"` + someID + `","to":"ann"`
)

func TestReadEnvelope(t *testing.T) {
	const chunk = `,"payload":{},"message_group_id":"` + someID + `"`
	for _, tt := range []struct {
		text string
		code Code
		size int64
	}{
		{head + `,"payload":{ "a" : [1, " "] }}`, "", 13},
		{head + `,"payload":{"x":1,"ciphertext_b64":"YQ=="}}`, "", 1},
		{head + `,"payload":{"ciphertext_b64":"\/\/8="}}`, "", 2},
		{head + `,"payload":{"ciphertext_b64":"========","ciphertext_b64":""}}`, "", 4},
		{head + `,"payload":{"ciphertext_b64":7},"tag":null,"ttl":60,"expires_at":1,"recipient":"ann"}`, "", 20},
		{head + chunk + `,"sequence_number":1,"total_chunks":2}`, "", 2},
		{`{"message_id":"` + someID + `","recipient":"ann","payload":{}}`, "", 2},
		{head + `,"payload":{}`, InvalidJSON, 0},
		{head + ",\"payload\":{\"a\":\"\xff\"}}", InvalidJSON, 0},
		{`[]`, InvalidEnvelope, 0},
		{head + `,"payload":"text"}`, InvalidEnvelope, 0},
		{head + `,"payload":{},"\u0074o":"bob"}`, InvalidEnvelope, 0},
		{head + `,"payload":` + strings.Repeat("[", 1<<20), InvalidEnvelope, 0},
		{strings.Replace(head, "1a", "1A", 1) + `,"payload":{}}`, InvalidEnvelope, 0},
		{head + chunk + `}`, InvalidEnvelope, 0},
		{head + chunk + `,"sequence_number":2,"total_chunks":2}`, InvalidEnvelope, 0},
		{head + chunk + `,"sequence_number":false,"total_chunks":2}`, InvalidEnvelope, 0},
		{head + `,"payload":{},"recipient":"bob"}`, InvalidTarget, 0},
		{head + `,"payload":{},"tag":"` + strings.Repeat("a", 5000) + `"}`, InvalidTag, 0},
		{head + `,"payload":{},"tag":1}`, InvalidTag, 0},
		{head + `,"payload":{},"ttl":0}`, InvalidTTL, 0},
	} {
		e, err := ReadEnvelope(strings.NewReader(tt.text), func(string) {})
		if CodeOf(err) != tt.code || err == nil && (e.PayloadBytes != tt.size || e.To != "ann" || e.ID != someID) {
			t.Errorf("ReadEnvelope(%.200s) = %+v, %v; want the code %q and a payload of %d bytes", tt.text, e, err, tt.code, tt.size)
		}
	}
}

// A cache puts envelopes into its answers as they are, so the scanner must accept JSON and nothing else.
func FuzzScannerAgreesWithEncodingJSON(f *testing.F) {
	for _, seed := range []string{head + `,"payload":{"a":[true,false,null,-0.5e+7]}}`, ` "ü\u00fc\n=" `, `[1,]`, `01`, `{"a" 1}`, `1.`, "\"\t\"", `"\x"`, ``} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		s := scanner{in: iotest.DataErrReader(iotest.HalfReader(bytes.NewReader(text))), buffer: make([]byte, 8)}
		s.skipSpace()
		s.value()
		if s.end(); CodeOf(s.err) == InvalidEnvelope { // too deep
			return
		}
		var compact bytes.Buffer
		valid := json.Compact(&compact, text) == nil && utf8.Valid(text)
		if (s.err == nil) != valid || valid && s.compact != int64(compact.Len()) {
			t.Errorf("%q has %d bytes, %v; want %d, valid: %v", text, s.compact, s.err, compact.Len(), valid)
		}
		if _, err := ReadEnvelope(bytes.NewReader(text), func(string) {}); err == nil && !valid {
			t.Errorf("%q is accepted as an envelope", text)
		}
	})
}

func BenchmarkReadEnvelope(b *testing.B) {
	for name, payload := range map[string]string{
		"ciphertext": `"ciphertext_b64":"` + strings.Repeat("QUJD", 1<<18) + `"`,
		"members":    strings.Repeat(`"":0,`, 1<<18) + `"":0`,
		"numbers":    `"":[` + strings.Repeat(`0,`, 1<<19) + `0]`,
	} {
		text := head + `,"payload":{` + payload + `}}`
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := ReadEnvelope(strings.NewReader(text), func(string) {}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
