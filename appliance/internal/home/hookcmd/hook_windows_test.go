package hookcmd

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"
)

func TestASecretThatAPipeHasDamagedIsRefused(t *testing.T) {
	f := newHookFolder(t, "")
	if err := f.add("a", "why?"); err != nil {
		t.Fatal(err)
	}
	piped, err := os.Open(f.write("piped", "caf?\r\n"))
	if err != nil {
		t.Fatal(err)
	}
	defer piped.Close()
	defer func(own *os.File) { os.Stdin = own }(os.Stdin)
	os.Stdin = piped
	if err := (hookSecret{Name: "a", changeFlags: f.flags()}).Run(t.Context()); err == nil || !strings.Contains(err.Error(), "--secret-file") {
		t.Errorf("got %v", err)
	}
	f.wantSecret("a", "why?")
}

// Wine has no PowerShell to run the command.
func TestTheCommandForPowerShellHasASendersWordsOnlyInQuotes(t *testing.T) {
	r, err := http.NewRequest(http.MethodPut, "http://127.0.0.1/a?b=$(ver)", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("X-A", `"it's" \`)
	for body, want := range map[string]string{"a';ver\nb": "@('a'';ver',\n    'b')", "’;ver": "FromBase64String('4oCZO3Zlcg==')"} {
		command := curl(r, []byte(body))
		for _, part := range []string{want, `'url = "http://127.0.0.1/a?b=$(ver)"'`, `'request = "PUT"'`, `'header = "X-A: \"it''s\" \\"'`, "curl.exe "} {
			if !strings.Contains(command, part) {
				t.Errorf("%s\nlacks %s", command, part)
			}
		}
	}
}

func TestFieldsAreRefusedForABatchFile(t *testing.T) {
	const text = "a 1 env=A={a}\n"
	f := newHomeWithHooks(t, text)
	for _, args := range [][]string{{"set", "a"}, {"new", "b", "--env", "A={a}"}} {
		if err := f.run(append(args, "--to", f.write("a.bat", "ver"))...); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("%q: got %v, want a refusal", args, err)
		}
		f.wantFile(text)
	}
}
