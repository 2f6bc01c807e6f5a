package pack

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMessageArrivesWhole(t *testing.T) {
	ann, bob := newPerson(t, "ann"), newPerson(t, "bob")
	m := Basic(ann.ID, bob.ID, "Grüße \x1b 🙂", noon())
	m.Thread, m.Expires = "thread", noon().AddDate(0, 0, 1)
	m.Attachments = []Attachment{
		{ID: "1", Filename: "a.bin", MediaType: "image/png", Description: "a picture", Content: []byte{0xfb, 0xff, 0}},
		{ID: "2", Content: []byte{}},
		{ID: "3", Content: []byte(`{"a":1}`), JSON: true},
		{ID: "4", Links: []string{"https://files.example/a"}},
	}
	proving, err := Authcrypt(m, ann.secret, bob.Party)
	check(t, err)
	anonymous, err := Anoncrypt(m, bob.Party)
	check(t, err)
	for envelope, want := range map[string]Opened{
		string(proving):   {Message: m, Sender: ann.ID, Proof: Proved},
		string(anonymous): {Message: m},
	} {
		got, err := bob.open([]byte(envelope))
		check(t, err)
		got.Plaintext = nil
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
		if text, _ := got.Message.Text(); text != "Grüße \x1b 🙂" {
			t.Errorf("text = %q", text)
		}
	}
}
