package contacts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNamesAsPeopleWriteThem(t *testing.T) {
	for name, valid := range map[string]bool{
		"O’Brien": true, "Mum & Dad": true, "Zoe\u0308": true, "Lee, Ann": true, "Ann (work)": true, "Jean\u2011Luc": true,
		"ジョン・スミス": true, "علی\u200cرضا": true, "Mum ❤\ufe0f": true, strings.Repeat("e\u0301", 64): true,
		"": false, "&": false, "a:b": false, "a #b": false, "ann (PROVED)": false, "ann (not proved)": false,
		"a\x1bb": false, "a\u202eb": false, "a\xffb": false,
	} {
		if got, err := parseName(name); (err == nil) != valid || valid && got != name {
			t.Errorf("parseName(%q) = %q, %v; want valid = %v", name, got, err, valid)
		}
	}
}

func TestANameIsTheSameOnEveryKeyboard(t *testing.T) {
	for _, tt := range [][2]string{
		{"Zoë", "ZOE\u0308"}, {"Zoe\u0308", "zoë"}, {"한", "\u1112\u1161\u11ab"}, {"O’Brien", "o'brien"}, {"A\u2011B", "a-b"}, {"Mum ❤\ufe0f", "mum ❤"},
	} {
		path, saved, typed := filepath.Join(t.TempDir(), "contacts"), tt[0], tt[1]
		if err := Add(path, Contact{Name: saved, DID: address}); err != nil {
			t.Fatal(err)
		}
		if Add(path, Contact{Name: typed, DID: cid}) == nil {
			t.Errorf("%q has got another DID than %q", typed, saved)
		}
		if err := Remove(path, typed); err != nil {
			t.Error(err)
		}
		if left, err := Read(path); len(left) > 0 || err != nil {
			t.Errorf("after the removal of %q the contacts are %v, %v; want none", typed, left, err)
		}
	}
}

func TestAFileWithANameInTwoEncodingsKeepsBothContacts(t *testing.T) {
	composed, decomposed := Contact{Name: "Zoë", DID: address}, Contact{Name: "Zoe\u0308", DID: cid}
	path := filepath.Join(t.TempDir(), "contacts")
	if err := os.WriteFile(path, []byte(composed.String()+"\n"+decomposed.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	list, err := Read(path)
	for _, want := range []Contact{composed, decomposed} {
		if got, _ := list.Named(want.Name); got != want {
			t.Errorf("Named(%+q) = %v, %v; want %v", want.Name, got, err, want)
		}
	}
	if err := Remove(path, decomposed.Name); err != nil {
		t.Fatal(err)
	}
	if left, err := Read(path); len(left) != 1 || left[0] != composed {
		t.Errorf("the contacts are %v, %v; want only %v", left, err, composed)
	}
}
