package contacts

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

const (
	first  did.ID = "did:web:first.example"
	second did.ID = "did:web:second.example"
	third  did.ID = "did:web:third.example"
)

// bookFile is a file with contacts, in a test.
type bookFile struct {
	*testing.T
	path string
}

func newBookFile(t *testing.T, text string) bookFile {
	f := bookFile{t, filepath.Join(t.TempDir(), "contacts")}
	f.write(text)
	return f
}

func (f bookFile) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f bookFile) write(text string) { f.must(os.WriteFile(f.path, []byte(text), 0o600)) }

func (f bookFile) replace(name string, id did.ID) {
	f.Helper()
	f.must(Replace(f.path, Contact{Name: name, DID: id}))
}

func (f bookFile) book() Book {
	f.Helper()
	b, err := ReadBook(f.path)
	f.must(err)
	return b
}

func (f bookFile) wantText(want string) {
	f.Helper()
	if got, err := os.ReadFile(f.path); string(got) != want {
		f.Errorf("the contacts are %q, %v; want %q", got, err, want)
	}
}

func (f bookFile) wantFormer(name string, want ...did.ID) {
	f.Helper()
	c, ok := f.book().Named(name)
	if got := f.book().FormerOf(c); !ok || !slices.Equal(got, want) {
		f.Errorf("the former DIDs of %s are %v, want %v", name, got, want)
	}
}

func TestReplaceKeepsTheFormerDIDsUntilRemove(t *testing.T) {
	f := newBookFile(t, "# friends\nAnn "+string(first)+" private # from school\n")
	f.replace("ann", second)
	f.wantText("# friends\nAnn " + string(second) + " # from school\n")
	f.replace("ann", third)
	f.wantFormer("ann", first, second)
	if c, ok := f.book().ByFormer(first); !ok || c.Name != "Ann" || c.DID != third {
		t.Errorf("the first DID belongs to %v, %t", c, ok)
	}
	f.replace("ann", first)
	f.wantFormer("ann", second, third)
	if c, ok := f.book().ByFormer(first); ok {
		t.Errorf("after a move back, the present DID is a former one of %v", c)
	}
	f.must(Remove(f.path, "ann"))
	if _, err := os.Stat(formerFile(f.path)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file with the former DIDs is left: %v", err)
	}
}

func TestFormerDIDsFollowThePersonAndNotTheName(t *testing.T) {
	f := newBookFile(t, "ann "+string(first)+"\n")
	f.replace("ann", second)
	f.write("anna " + string(second) + "\nann " + string(third) + "\n")
	f.wantFormer("anna", first)
	f.wantFormer("ann")
}

func TestReplaceWithTwoNamesForOnePerson(t *testing.T) {
	f := newBookFile(t, "ann "+string(first)+"\nmum "+string(first)+"\n")
	f.replace("ann", second)
	if c, ok := f.book().ByFormer(first); ok {
		t.Errorf("the DID that mum still has counts as a former one of %v", c)
	}
	f.replace("mum", second)
	f.wantFormer("mum", first)
	f.must(Remove(f.path, "ann"))
	f.wantFormer("mum", first)
}

func TestReplaceRefusesTheDIDOfAnotherPerson(t *testing.T) {
	text := "ann " + string(first) + "\nbob " + string(second) + "\n"
	f := newBookFile(t, text)
	if err := Replace(f.path, Contact{Name: "ann", DID: second}); err == nil || !strings.Contains(err.Error(), "bob has this DID") {
		t.Errorf("the error is %v, want one that names bob", err)
	}
	f.wantText(text)
	f.wantFormer("bob")
}

func TestADamagedFileOfFormerDIDsIsReportedAndKept(t *testing.T) {
	text := "ann " + string(second) + "\n"
	f := newBookFile(t, text)
	const damaged = string(first) + " " + string(second) + "\nnonsense\n"
	f.must(os.WriteFile(formerFile(f.path), []byte(damaged), 0o600))
	b, err := ReadBook(f.path)
	if _, ok := b.ByFormer(first); !ok || err == nil || !strings.Contains(err.Error(), "contacts.former: line 2") {
		t.Errorf("the book is %v, %v; want the first line, and an error for the second", b, err)
	}
	if Replace(f.path, Contact{Name: "ann", DID: third}) == nil || Remove(f.path, "ann") == nil {
		t.Error("a change of the former DIDs reports no error")
	}
	f.wantText(text)
	f.must(Add(f.path, Contact{Name: "bob", DID: third}))
	if got, _ := os.ReadFile(formerFile(f.path)); string(got) != damaged {
		t.Errorf("the damaged file has become %q", got)
	}
}

func TestALineOfFormerDIDsHasExactlyTwo(t *testing.T) {
	for _, line := range []did.ID{first, first + " " + second + " " + third} {
		if _, err := parseMove(string(line)); err == nil {
			t.Errorf("%q is accepted", line)
		}
	}
}
