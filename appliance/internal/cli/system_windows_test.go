package cli

import (
	"slices"
	"testing"

	"github.com/alecthomas/kong"
)

func TestATildeInAPathIsTheHomeFolder(t *testing.T) {
	t.Setenv("USERPROFILE", `C:\Ann Lee`)
	var got struct {
		Text   string   `arg:""`
		Attach []string `sep:"none" placeholder:"FILE"`
	}
	_, err := kong.Must(&got, Spellings()).Parse([]string{"~", `--attach=~\a`, "--attach=~/b", "--attach=~", "--attach=~$a.docx"})
	if want := []string{`C:\Ann Lee\a`, `C:\Ann Lee\b`, `C:\Ann Lee`, "~$a.docx"}; err != nil || got.Text != "~" || !slices.Equal(got.Attach, want) {
		t.Errorf("got %q, %v; want the text as it is, and %q", got, err, want)
	}
}
