package didcrypt

import (
	"reflect"
	"strings"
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

func TestAnAttachmentKeepsItsFormatAndTime(t *testing.T) {
	want := []Attachment{
		{ID: "1", Format: FolderFormat, Modified: noon(), Content: []byte("PK")},
		{ID: "2", Format: FolderFormat, Modified: noon(), Links: []string{PartLink{Bytes: 1}.String()}},
		{ID: "3", Content: []byte("a")},
	}
	text, err := Message{Type: "t", Attachments: want}.encode()
	check(t, err)
	if got := string(text); strings.Count(got, `"format":"holdmail-folder","lastmod_time":1777636800,`) != 2 || strings.Count(got, "lastmod_time") != 2 {
		t.Errorf("got %s, want both members in the first two attachments only", got)
	}
	if m, err := parseMessage(text); err != nil || !reflect.DeepEqual(m.Attachments, want) {
		t.Errorf("got %+v, %v; want %+v", m.Attachments, err, want)
	}
}

func TestAMalformedFormatOrTimeIsIgnored(t *testing.T) {
	m, err := parseMessage([]byte(`{"type":"t","attachments":[{"format":{},"lastmod_time":"yesterday","data":{"base64":"YQ"}}]}`))
	if want := []Attachment{{Content: []byte("a")}}; err != nil || !reflect.DeepEqual(m.Attachments, want) {
		t.Errorf("got %+v, %v; want %+v", m.Attachments, err, want)
	}
}
