package didcrypt

import (
	"reflect"
	"testing"
	"time"
)

func TestTimesAreReadInEveryForm(t *testing.T) {
	for text, want := range map[string]time.Time{
		`1777636800`: noon(), `1777636800.5`: noon(), `"1777636800"`: noon(), `1777636800123`: noon(),
		`"2026-05-01T12:00:00.000Z"`: noon(), `"2026-05-01T14:00:00+02:00"`: noon(), `"2026-05-01 12:00:00Z"`: noon(),
		`null`: {}, `-1`: {}, `1e400`: {}, `"NaN"`: {}, `"yesterday"`: {}, `{"a":[1]}`: {},
	} {
		m, err := parseMessage([]byte(`{"type":"t","created_time":` + text + `}`))
		if err != nil || !m.Created.Equal(want) {
			t.Errorf("%s: %v, %v; want %v", text, m.Created, err, want)
		}
	}
}

func TestSlipsOfASenderDoNotHideTheText(t *testing.T) {
	m, err := parseMessage([]byte(`{"id":7,"type":"t","from":null,"to":"did:a:b","thid":{},"From":"did:a:c","body":{"content":"cut \ud83d"},
		"attachments":[{"data":{"base64":"+/8="}},{"data":{"base64":"-_8"}},{"filename":["a"],"data":{"base64":"!"}},null]}`))
	check(t, err)
	text, _ := m.Text()
	if text != "cut \ufffd" || m.ID != "7" || m.From != "" || len(m.To) != 1 {
		t.Errorf("got %+v with the text %q", m, text)
	}
	for i, want := range []string{"\xfb\xff", "\xfb\xff", "", ""} {
		got := m.Attachments[i].Content
		if string(got) != want || (got == nil) != (want == "") {
			t.Errorf("attachment %d = %q, want %q", i, got, want)
		}
	}
}

func TestAnAttachmentHasTheDataThatIsInUse(t *testing.T) {
	for data, want := range map[string]Attachment{
		`{"base64":null,"json":null,"links":["a"]}`: {Links: []string{"a"}},
		`{"base64":"","links":["a"]}`:               {Links: []string{"a"}},
		`{"base64":"","json":[1],"links":null}`:     {Content: []byte("[1]"), JSON: true},
		`{"base64":"","json":null}`:                 {Content: []byte{}},
		`{"base64":7}`:                              {},
		`{"links":[{}]}`:                            {},
		`"text"`:                                    {},
	} {
		m, err := parseMessage([]byte(`{"type":"t","attachments":[{"data":` + data + `}]}`))
		if err != nil || !reflect.DeepEqual(m.Attachments, []Attachment{want}) {
			t.Errorf("%s: %+v, %v; want %+v", data, m.Attachments, err, want)
		}
	}
}

func TestOnlyAStringIsAText(t *testing.T) {
	for body, want := range map[string]bool{`{"content":""}`: true, `{"content":1}`: false, `{}`: false, `null`: false, ``: false} {
		if _, ok := (Message{Body: []byte(body)}).Text(); ok != want {
			t.Errorf("%s has a text: %t, want %t", body, ok, want)
		}
	}
}
