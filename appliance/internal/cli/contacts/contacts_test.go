package contacts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	const id = "did:web:ann.example"
	for _, tt := range []struct {
		line string
		want Contact // zero if the line is refused
	}{
		{"ann " + id, Contact{"ann", id, false}},
		{" Zoë \t O'Neil  " + id + " PRIVATE", Contact{"Zoë O'Neil", id, true}},
		{"private " + id, Contact{"private", id, false}},
		{strings.Repeat("a", 64) + " " + id, Contact{strings.Repeat("a", 64), id, false}},
		{strings.Repeat("a", 65) + " " + id, Contact{}},
		{id, Contact{}},
		{"ann", Contact{}},
		{"-ann " + id, Contact{}},
		{"ann (proved) " + id, Contact{}},
		{"ann " + id + " public", Contact{}},
		{"ann did:key:zTypo", Contact{}},
	} {
		got, err := parse(tt.line)
		if (err != nil) != (tt.want == Contact{}) || err == nil && got != tt.want {
			t.Errorf("parse(%q) = %+v, %v; want %+v", tt.line, got, err, tt.want)
		}
	}
}

func TestEditsKeepTheOtherLines(t *testing.T) {
	const ann, bob = "ann did:web:ann.example", "bob did:web:bob.example"
	add := func(c Contact) func(string) error { return func(path string) error { return Add(path, c) } }
	remove := func(name string) func(string) error { return func(path string) error { return Remove(path, name) } }
	for _, tt := range []struct {
		name, before string
		edit         func(path string) error
		after        string
		refused      bool
	}{
		{"add after an unfinished line", "# friends\n" + ann, add(Contact{"bob", "did:web:bob.example", false}), "# friends\n" + ann + "\n" + bob + "\n", false},
		{"add again as private", ann + " # work\n", add(Contact{"ann", "did:web:ann.example", true}), ann + " private # work\n", false},
		{"add a known name with another DID", ann + "\n", add(Contact{"ANN", "did:web:bob.example", false}), ann + "\n", true},
		{"remove each line of a name", ann + "\n# " + ann + "\n" + bob + "\n" + ann, remove("Ann"), "# " + ann + "\n" + bob + "\n", false},
		{"remove an unknown name", ann + "\n", remove("bob"), ann + "\n", true},
		{"a file with a conflict", ann + "\nann did:web:bob.example\n", remove("ann"), ann + "\nann did:web:bob.example\n", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "contacts")
			if err := os.WriteFile(path, []byte(tt.before), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := tt.edit(path); (err != nil) != tt.refused {
				t.Errorf("error = %v, want refused = %v", err, tt.refused)
			}
			got, err := os.ReadFile(path)
			if err != nil || string(got) != tt.after {
				t.Errorf("the file has %q, %v; want %q", got, err, tt.after)
			}
		})
	}
}
