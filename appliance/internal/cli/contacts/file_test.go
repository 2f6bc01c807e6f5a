package contacts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdmail/holdmail/appliance/did"
)

func TestFoldCaseAgreesWithEqualFold(t *testing.T) {
	names := []string{"ann", "ANN", "Kim", "\u212aim", "ΟΔΟΣ", "οδος", "οδοσ", "İl", "il", "ıl", "Straße", "STRASSE"}
	for _, a := range names {
		for _, b := range names {
			if got := foldCase(a) == foldCase(b); got != strings.EqualFold(a, b) {
				t.Errorf("%s and %s are the same name: %t", a, b, got)
			}
		}
	}
}

func TestTwoFormsOfADIDAreOneContact(t *testing.T) {
	const signing did.ID = "did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK"
	const agreement did.ID = "did:key:z6LSj72tK8brWgZja8NLRwPigth2T9QRiG1uH9oKZuKjdh9p"
	file := filepath.Join(t.TempDir(), "contacts")
	for _, id := range []did.ID{signing, agreement} {
		if err := Add(file, Contact{Name: "ann", DID: id}); err != nil {
			t.Fatal(err)
		}
	}
	if list, err := Read(file); len(list) != 1 || err != nil {
		t.Errorf("the contacts are %v, %v; want one", list, err)
	}
}

// BenchmarkRead gives the time for each contact, which must not grow with their number.
func BenchmarkRead(b *testing.B) {
	for _, count := range []int{1000, 50_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			var text strings.Builder
			for i := range count {
				fmt.Fprintf(&text, "friend %d did:web:%[1]d.example\n", i)
			}
			file := filepath.Join(b.TempDir(), "contacts")
			if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				if list, err := Read(file); len(list) != count {
					b.Fatal(len(list), err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*count), "ns/contact")
		})
	}
}

func TestContactsFromNotepad(t *testing.T) {
	for name, tt := range map[string]struct{ saved, err string }{
		"UTF-8 with a mark": {"\ufeffJörg did:web:j.example\r\n", ""},
		"ANSI in a comment": {"# K\xf6ln\r\nJörg did:web:j.example", ""},
		"ANSI":              {"J\xf6rg did:web:j.example\r\n", `line 1: the name "J\xf6rg" is not in UTF-8`},
	} {
		file := filepath.Join(t.TempDir(), "contacts")
		if err := os.WriteFile(file, []byte(tt.saved), 0o600); err != nil {
			t.Fatal(err)
		}
		err := Add(file, Contact{Name: "ann", DID: "did:web:ann.example"})
		list, _ := Read(file)
		if tt.err == "" && (len(list) != 2 || list[0].Name != "Jörg") || !strings.Contains(fmt.Sprint(err), tt.err) {
			t.Errorf("%s: the contacts are %v, %v", name, list, err)
		}
	}
}

func TestCommandsThatAddAtOnceLoseNoContact(t *testing.T) {
	file := filepath.Join(t.TempDir(), "contacts")
	var adding sync.WaitGroup
	for i := range 8 {
		adding.Go(func() {
			err := Add(file, Contact{Name: fmt.Sprint("friend ", i), DID: "did:web:ann.example"})
			if _, unread := Read(file); err != nil || unread != nil {
				t.Error(err, unread)
			}
		})
	}
	adding.Wait()
	if list, err := Read(file); len(list) != 8 {
		t.Errorf("the contacts are %v, %v; want 8", list, err)
	}
}
