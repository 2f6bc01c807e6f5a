package identity

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAPhraseAsPeopleWriteIt(t *testing.T) {
	const phrase = "legal winner thank year wave sausage worth useful legal winner thank yellow"
	for _, text := range []string{
		"1. legal  7. worth\n2. winner 8. useful\n3. thank 9. legal\n4. year 10. winner\n5. wave 11. thank\n6. sausage 12. yellow",
		"01:legal 05:wave 09:legal | 02:winner 06:sausage 10:winner | 03:thank 07:worth 11:thank | 04:year 08:useful 12:yellow",
		"7 - worth useful legal winner thank yellow\n1 - legal winner thank year wave sausage",
		"lega winn than year wave saus wort usef lega winn than yell",
		"1lega; 2winne; 3thank; 4year; 5wave; 6saus; 7worth; 8usefu; 9legal; 10winner; 11thank; 12yell.",
		"“legal-winner-thank-year-wave-sausage-worth-useful-legal-winner-thank-yellow”",
	} {
		if words, err := phraseWords(text); strings.Join(words, " ") != phrase || err != nil {
			t.Errorf("%q gives %q, %v", text, words, err)
		}
	}
}

func TestAnAmbiguousPhraseIsRefusedWithItsCause(t *testing.T) {
	const start = "legal winner thank year wave sausage worth useful legal winner "
	for text, want := range map[string]string{
		start + "11. thank 11. yellow": "two words of the recovery phrase have the number 11",
		start + "11. thank 13. yellow": "no word of the recovery phrase has the number 12",
		"0. " + start + "thank yellow": "numbered from 1",
		start + "tha yellow":           "word 11 of the recovery phrase is too short",
		"legal worth\nwinner useful\nthank legal\nyear winner\nwave thank\nsausage yellow": "number them if they stand in columns",
	} {
		_, err := Recover([]byte(text))
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "yellow") {
			t.Errorf("%q: %s, want %q", text, got, want)
		}
	}
}

func TestFourLettersGiveEachWordOfTheList(t *testing.T) {
	list := strings.Fields(english)
	var short []string
	for _, word := range list {
		short = append(short, word[:min(len(word), uniqueLetters)])
	}
	if words, err := phraseWords(strings.Join(short, " ")); !slices.Equal(words, list) {
		t.Errorf("got other words, and the error %v", err)
	}
}
