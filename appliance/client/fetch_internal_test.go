package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/holdmail/holdmail/appliance/status"
)

// read returns the messages that readMessages saves, also if it fails later.
func read(r io.Reader) (messages []Message, err error) {
	err = readMessages(r, math.MaxInt, 0, nil, nil, func(m Message) error {
		messages = append(messages, m)
		return nil
	})
	return messages, err
}

func TestReadMessages(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.UTC)
	for _, tt := range []struct {
		name, answer string
		want         []Message
	}{
		{"none", `{"messages":[]}`, nil},
		{"one", `{"messages":[{"id":"a","message":"{\"x\":1}","received":"2026-01-02T03:04:05.678Z"}]}`, []Message{{"a", `{"x":1}`, at}}},
		{"another order", `{"messages":[{"received":"2026-01-02T03:04:05.678Z","message":"m","id":"a"}]}`, []Message{{"a", "m", at}}},
		{"white space", " {\n\"messages\" :\t[ { \"id\" : \"a\" , \"message\" : \"m\" } , {\"id\":\"b\",\"message\":\"\"} ]\r\n} \n",
			[]Message{{ID: "a", Envelope: "m"}, {ID: "b"}}},
		{"members of later versions", `{"more":true,"messages":[{"id":"a","tags":["]",{"}":"\\\""}],"n":-1.5e3,"message":"m","x":null}],"challenge":"c","y":{}}`,
			[]Message{{ID: "a", Envelope: "m"}}},
		{"every escape", `{"messages":[{"id":"\u0061","message":"\"\\\/\b\f\n\r\t\u00e4\ud83d\ude00\ufffd\u0000é"}]}`,
			[]Message{{ID: "a", Envelope: "\"\\/\b\f\n\r\tä😀\uFFFD\x00é"}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, r := range []io.Reader{strings.NewReader(tt.answer), iotest.OneByteReader(strings.NewReader(tt.answer)), iotest.DataErrReader(strings.NewReader(tt.answer))} {
				got, err := read(r)
				if diff := cmp.Diff(tt.want, got); diff != "" || err != nil {
					t.Errorf("%v, -want +got:\n%s", err, diff)
				}
			}
		})
	}
}

func TestReadMessagesRejectsInvalidAnswers(t *testing.T) {
	for _, answer := range []string{
		`null`, `[]`, `{}`, `"messages"`, `{"messages":null}`, `{"messages":{}}`, `{"messages":[null]}`, `{"messages":[],}`,
		`{"messages":[]}x`, `{"messages":[],"messages":[]}`, `{"messages":[{}]}`, `{"messages":[{"id":"a"}]}`, `{"messages":[{"message":"m"}]}`,
		`{"messages":[{"id":"","message":"m"}]}`, `{"messages":[{"id":1,"message":"m"}]}`, `{"messages":[{"id":"a","message":{}}]}`,
		`{"messages":[{"id":"a","message":null}]}`, `{"messages":[{"id":"a","id":"b","message":"m"}]}`,
		`{"messages":[{"id":"a","message":"m","received":"soon"}]}`, `{"messages":[{"id":"a","message":"m"},]}`, `{"messages":[,]}`,
		`{"messages" []}`, `{messages:[]}`, `{"x":tru,"messages":[]}`, `{"x":[}],"messages":[]}`, `{"x":,"messages":[]}`, `{null:1,"messages":[]}`,
		`{"messages":[{"id":"a","message":"\x"}]}`, `{"messages":[{"id":"a","message":"\u12g4"}]}`, `{"messages":[{"id":"a","message":"\ud800"}]}`,
		`{"messages":[{"id":"a","message":"\ud800\u0041"}]}`, `{"messages":[{"id":"a","message":"\udc00\ud800"}]}`,
		"{\"messages\":[{\"id\":\"a\",\"message\":\"\n\"}]}", "{\"messages\":[{\"id\":\"a\",\"message\":\"\xff\"}]}",
		`{"x":"` + strings.Repeat("x", maxValue) + `","messages":[]}`,
	} {
		if got, err := read(strings.NewReader(answer)); err == nil || Temporary(err) {
			t.Errorf("%.80s is %v, %v; want an error that is not temporary", answer, got, err)
		}
	}
}

// The answer is cut at every byte. Only the complete messages before it are saved.
func TestReadMessagesSavesCompleteMessagesOfACutAnswer(t *testing.T) {
	const first = `{"messages":[{"id":"a","message":"first"}`
	const second = first + `,{"message":"second \u00e4 \ud83d\ude00","id":"b"}`
	const answer = second + `],"more":false}`
	want := func(n int) int {
		switch {
		case n >= len(second):
			return 2
		case n >= len(first):
			return 1
		default:
			return 0
		}
	}
	for n := range len(answer) {
		got, err := read(strings.NewReader(answer[:n]))
		if len(got) != want(n) || !Temporary(err) {
			t.Errorf("cut after %s: %d messages and %v, want %d and an outage", answer[:n], len(got), err, want(n))
		}
	}
}

func TestReadMessagesEndsAtAnErrorThatDoesNotRecur(t *testing.T) {
	const answer = `{"messages":[{"id":"a","message":"m"},{"id":"b","message":"n"}]}`
	for n := 1; n < len(answer); n++ {
		got, err := read(iotest.TimeoutReader(io.MultiReader(strings.NewReader(answer[:n]), strings.NewReader(answer[n:]))))
		if err == nil && len(got) != 2 || len(got) > 0 && got[0].Envelope != "m" || len(got) > 1 && got[1].Envelope != "n" {
			t.Errorf("after %s: %v and %v, want only the right messages", answer[:n], got, err)
		}
	}
}

func TestReadMessagesStopsWhenSaveFails(t *testing.T) {
	diskFull, calls := errors.New("disk full"), 0
	err := readMessages(strings.NewReader(`{"messages":[{"id":"a","message":"m"},{"id":"b","message":"m"}]}`), math.MaxInt, 0, nil, nil, func(Message) error {
		calls++
		return diskFull
	})
	if !errors.Is(err, diskFull) || Temporary(err) || calls != 1 {
		t.Errorf("%d calls of save, error = %v; want one call and its error", calls, err)
	}
}

func TestReadMessagesHoldsOneMessageAtATime(t *testing.T) {
	const size, number = 1 << 20, 8
	escaped := strings.Repeat(`\"`, size)
	parts := []io.Reader{strings.NewReader(`{"messages":[`)}
	for i := range number {
		if i > 0 {
			parts = append(parts, strings.NewReader(","))
		}
		parts = append(parts, strings.NewReader(`{"id":"a","message":"`), strings.NewReader(escaped), strings.NewReader(`"}`))
	}
	parts = append(parts, strings.NewReader("]}"))
	// The message, a buffer that doubles until the escaped one fits, and small things.
	allowed := uint64(size + 2*len(escaped) + 64<<10)
	before, saved := heapInUse(), 0
	err := readMessages(io.MultiReader(parts...), math.MaxInt, 0, nil, nil, func(m Message) error {
		saved++
		if held := heapInUse() - before; held > allowed {
			t.Errorf("holds %d KiB at message %d, want at most %d", held>>10, saved, allowed>>10)
		}
		if len(m.Envelope) != size {
			t.Errorf("message %d has %d bytes, want %d", saved, len(m.Envelope), size)
		}
		return nil
	})
	if err != nil || saved != number {
		t.Errorf("%d messages, %v; want %d", saved, err, number)
	}
}

// heapInUse returns the size of all reachable objects.
func heapInUse() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// Only an envelope may have more than maxValue bytes.
func TestHostileAnswersTakeLittleMemory(t *testing.T) {
	const allowed = 1 << 20
	for name, answer := range map[string][2]string{ // how it begins, and what it repeats
		"endless string":             {`{"x":"`, "x"},
		"endless name":               {`{"`, "x"},
		"endless number":             {`{"x":`, "1"},
		"endless nesting of arrays":  {`{"x":`, "["},
		"endless nesting of objects": {`{"x":`, `{"x":`},
		"endless white space":        {`{`, " "},
		"endless array":              {`{"x":[`, "1,"},
		"endless id":                 {`{"messages":[{"id":"`, "x"},
		"endless time":               {`{"messages":[{"received":"`, "x"},
		"messages that never begin":  {`{"messages":`, "["},
	} {
		t.Run(name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			got, err := read(io.MultiReader(strings.NewReader(answer[0]), &repeated{text: answer[1]}))
			runtime.ReadMemStats(&after)
			if len(got) > 0 || err == nil || Temporary(err) {
				t.Errorf("%v, %v; want an error that is not temporary", got, err)
			}
			if took := after.TotalAlloc - before.TotalAlloc; took > allowed {
				t.Errorf("took %d KiB in all, want at most %d", took>>10, allowed>>10)
			}
		})
	}
}

// repeated is an endless reader of text.
type repeated struct {
	text string
	next int
}

func (r *repeated) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = r.text[r.next]
		r.next = (r.next + 1) % len(r.text)
	}
	return len(p), nil
}

// An answer that readMessages accepts is valid JSON, and encoding/json reads the same
// messages from it.
func FuzzReadMessages(f *testing.F) {
	for _, answer := range []string{
		`{"messages":[]}`,
		`{"more":[1,{"a":null}],"messages":[{"id":"a","message":"\"\\\u00e4\ud83d\ude00é","received":"2026-01-02T03:04:05.678Z","x":-1}]}`,
		` { "messages" : [ {"id":"a","message":""} , {"message":"m","id":"b"} ] } `,
		`{"messages":[{"id":"a","message":"m"}`,
	} {
		f.Add([]byte(answer))
	}
	f.Fuzz(func(t *testing.T, answer []byte) {
		got, err := read(bytes.NewReader(answer))
		slow, other := read(iotest.OneByteReader(bytes.NewReader(answer)))
		if diff := cmp.Diff(got, slow); diff != "" || (err == nil) != (other == nil) {
			t.Fatalf("the result differs when read byte by byte: %v, %v\n%s", err, other, diff)
		}
		if err != nil {
			return
		}
		var top map[string]json.RawMessage
		var list []map[string]json.RawMessage
		if err := json.Unmarshal(answer, &top); err != nil {
			t.Fatalf("accepted invalid JSON: %v", err)
		}
		if err := json.Unmarshal(top["messages"], &list); err != nil || len(list) != len(got) {
			t.Fatalf("read %d messages, want %d: %v", len(got), len(list), err)
		}
		for i, m := range list {
			var id, envelope string
			if json.Unmarshal(m["id"], &id) != nil || json.Unmarshal(m["message"], &envelope) != nil || id != got[i].ID || envelope != got[i].Envelope {
				t.Fatalf("message %d is %q, want %q as %q", i, got[i], envelope, id)
			}
		}
	})
}

// Every UTF-8 text arrives unchanged.
func FuzzEnvelopeText(f *testing.F) {
	f.Add("{\"protected\":\"e30\"}\r\n\t\x00\u2028 <ä😀\uFFFD>")
	for _, text := range []string{``, `"`, `{"iv":"ä"}`, `\`, `\"`, `"\`, `\\""`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if !utf8.ValidString(text) {
			return // envelopes are always UTF-8
		}
		answer, err := json.Marshal(map[string]any{"messages": []Message{{ID: "a", Envelope: text}}})
		if err != nil {
			t.Fatal(err)
		}
		got, err := read(bytes.NewReader(answer))
		if err != nil || len(got) != 1 || got[0].Envelope != text {
			t.Fatalf("%q came back as %q, %v", text, got, err)
		}
	})
}

func TestReadMessagesLimitsTheSizeOfAnEnvelope(t *testing.T) {
	const max = 10_000
	long := func(n int) string { return `{"id":"a","message":"` + strings.Repeat("x", n) + `"}` }
	for _, tt := range []struct {
		answer string
		saved  int
		err    error
	}{
		{long(max-100) + "," + long(max-100), 2, nil},
		{long(10) + "," + long(max) + "," + long(10), 1, ErrTooLong},
	} {
		saved := 0
		err := readMessages(strings.NewReader(`{"messages":[`+tt.answer+`]}`), math.MaxInt, max, nil, nil, func(Message) error {
			saved++
			return nil
		})
		if saved != tt.saved || !errors.Is(err, tt.err) {
			t.Errorf("saved %d messages, %v; want %d and %v", saved, err, tt.saved, tt.err)
		}
	}
}

func TestNoLossesKeepTheOwnerFromItsMail(t *testing.T) {
	expired := func(loss string) string { return `"losses":{"expired":` + loss + `,"refused":{"count":0}},` }
	three := []status.Losses{{Expired: status.Loss{Count: 3}}}
	for _, tt := range []struct {
		name, members string
		want          []status.Losses
	}{
		{"an older relay", "", nil},
		{"a count and a time", expired(`{"count":3,"last":"2026-01-02T04:04:05+01:00"}`),
			[]status.Losses{{Expired: status.Loss{Count: 3, Last: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}}}},
		{"twice", expired(`{"count":3}`) + expired(`{"count":4}`), three},
		{"a time far ahead", expired(`{"count":3,"last":"9999-12-31T23:59:59-23:00"}`), three},
		{"a time long ago", expired(`{"count":3,"last":"0000-01-01T00:00:00+23:00"}`), three},
		{"not a time", expired(`{"count":3,"last":"\u001b[2J"}`), nil},
		{"a negative count", expired(`{"count":-3}`), nil},
		{"a huge count", expired(`{"count":9223372036854775807}`), nil},
		{"beyond an integer", expired(`{"count":1e99}`), nil},
		{"null", `"losses":null,`, nil},
		{"a list", `"losses":[1],`, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got []status.Losses
			saved := 0
			receiver := &lossReceiver{func(l status.Losses) { got = append(got, l) }}
			answer := strings.NewReader(`{` + tt.members + `"messages":[{"id":"a","message":"m"}]}`)
			err := readMessages(answer, 1, 0, receiver, nil, func(Message) error { saved++; return nil })
			if err != nil || saved != 1 || !slices.Equal(got, tt.want) {
				t.Errorf("got %v, %d messages and the error %v; want %v and 1 message", got, saved, err, tt.want)
			}
		})
	}
}
