package envfile_test

import (
	"encoding/binary"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/holdmail/holdmail/appliance/internal/settings/envfile"
)

func TestSetVariable(t *testing.T) {
	for text, want := range map[string]string{
		"":              "A=1\n",
		"B=2":           "B=2\nA=1\n",
		"A=0\nB=2\n":    "A=1\nB=2\n",
		"A=0\nA=3\n":    "A=0\nA=1\n",
		"#A=0\nAA=0\n":  "#A=0\nAA=0\nA=1\n",
		"A=1\n":         "A=1\n",
		" A = 0\n# c\n": "A=1\n# c\n",
	} {
		if got := envfile.SetVariable(text, "A", "1"); got != want {
			t.Errorf("SetVariable(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestVariables(t *testing.T) {
	got := envfile.Variables("# A=1\nB=2\n C = \"3 4\" \n;D=5\nnothing\nE='6'\n")
	if want := []string{"B=2", "C=3 4", "E=6"}; !slices.Equal(got, want) {
		t.Errorf("Variables = %q, want %q", got, want)
	}
}

func TestEditsKeepComments(t *testing.T) {
	for text, want := range map[string][2]string{
		"export A=0 # why\r\nB=2":  {"# why\nA=\"1 #\"\nB=2\n", "# why\nB=2\n"},
		"\ufeffA='x\ny'\n# c\nA=3": {"A='x\ny'\n# c\nA=\"1 #\"\n", "# c\n"},
		"B='\nA=0'\n":              {"B='\nA=0'\nA=\"1 #\"\n", "B='\nA=0'\n"},
	} {
		if got := [2]string{envfile.SetVariable(text, "A", "1 #"), envfile.RemoveVariable(text, "A")}; got != want {
			t.Errorf("%q with A and without it: %q, want %q", text, got, want)
		}
	}
}

func TestValuesAsPeopleTypeThem(t *testing.T) {
	for text, want := range map[string]string{
		"export A=1":                   "1",
		"\texport\tA = 1 \t":           "1",
		"A=/mnt/mail # my disk":        "/mnt/mail",
		"A=/mnt/my mail\t# don't move": "/mnt/my mail",
		"A= # nothing":                 "",
		"A=#1":                         "#1",
		"A=redis-sentinel://h/0#name":  "redis-sentinel://h/0#name",
		`A="1 # 2" # it's 3`:           "1 # 2",
		`A='1'"2"3'4'`:                 "123'4'",
		"A=“1”":                        "1",
		"\u00a0A=1\u00a0\u200b":        "1",
		"# caf\xe9\nA=1":               "1",
		"# the end \\\nA=1":            "1",
	} {
		f, err := envfile.Parse("f", []byte(text))
		if e, found := f.Lookup("A"); err != nil || !found || e.Value != want || f.Problems != nil {
			t.Errorf("%q: %+v, %v; want %q", text, f, err, want)
		}
	}
}

func randomValue(r *rand.Rand) (value string) {
	parts := []string{"a", "1", "/", " ", "\t", "#", " #", ";", "=", `"`, "'", `\`, "$", "`", "\n", "é", "export "}
	for range r.IntN(8) {
		value += parts[r.IntN(len(parts))]
	}
	return value
}

// savedAnyhow writes assignments as a random person with a random editor may.
func savedAnyhow(r *rand.Rand, environ []string) []byte {
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	text := ""
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		forms := []string{strings.TrimSuffix(envfile.SetVariable("", "A", value)[2:], "\n")}
		if !strings.Contains(value, "'") {
			forms = append(forms, "'"+value+"'")
		}
		if !strings.Contains(value, "\n") && filepath.Separator != '\\' { // a backslash is an escape on these systems
			forms = append(forms, regexp.MustCompile(`[ \t"'\\#]`).ReplaceAllString(value, `\$0`))
		}
		text += pick("", "\n", "# it's A=1\n", " ; B=\"\n") + pick("", " ", "\t") + pick("", "export ") + name + pick("=", " = ") +
			pick(forms...) + pick("", " ", " # why", "\t#\"\\") + "\n"
	}
	text = strings.ReplaceAll(strings.TrimSuffix(text, pick("", "\n")), "\n", pick("\n", "\r\n", "\r"))
	order := []binary.AppendByteOrder{nil, nil, binary.LittleEndian, binary.BigEndian}[r.IntN(4)]
	if order == nil {
		return []byte(pick("", "\ufeff") + text)
	}
	var saved []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		saved = order.AppendUint16(saved, unit)
	}
	return saved
}

func TestAFileMeansTheSameHoweverItIsSaved(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		want := []string{"A=" + randomValue(r), "B=" + randomValue(r), "C=" + randomValue(r)}
		saved := savedAnyhow(r, want)
		if f, err := envfile.Parse("f", saved); err != nil || f.Problems != nil || !slices.Equal(envfile.Variables(string(saved)), want) {
			t.Fatalf("%q: %+v, %v; want %q", saved, f, err, want)
		}
		value := randomValue(r)
		if got := envfile.Variables(envfile.SetVariable(string(saved), "B", value)); !slices.Equal(got, []string{want[0], "B=" + value, want[2]}) {
			t.Fatalf("%q with B=%q: %q", saved, value, got)
		}
		if got := envfile.Variables(envfile.RemoveVariable(string(saved), "B")); !slices.Equal(got, []string{want[0], want[2]}) {
			t.Fatalf("%q without B: %q", saved, got)
		}
	}
}

// An edit of any text either takes effect, or leaves a file with a problem.
func TestAnEditIsNeverLostInSilence(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 3000 {
		text := "B=" + randomValue(r) + randomValue(r)
		f, err := envfile.Parse("f", []byte(envfile.SetVariable(text, "HOLDMAIL_DATA", "/my disk")))
		if e, _ := f.Lookup("HOLDMAIL_DATA"); err != nil || e.Value != "/my disk" && f.Problems == nil {
			t.Fatalf("%q: %+v, %v", text, f, err)
		}
	}
}
