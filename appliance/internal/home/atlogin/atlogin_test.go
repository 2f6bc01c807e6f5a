package atlogin_test

import (
	"bytes"
	"encoding/xml"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/home/atlogin"
	"github.com/holdmail/holdmail/storage/durable"
)

const odd = `Jürgen & <Söhne> 100%s 'ł' 𝄞`

func TestTheAgentNamesItsPaths(t *testing.T) {
	var got struct {
		Texts     []string `xml:"dict>string"`
		Arguments []string `xml:"dict>array>string"`
		Path      string   `xml:"dict>dict>string"`
	}
	if err := xml.Unmarshal(atlogin.Agent("/"+odd+"/holdmail", "/Users/"+odd, "/bin:/"+odd), &got); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got.Arguments, []string{"/" + odd + "/holdmail", "pull", "--service"}) ||
		!slices.Equal(got.Texts, []string{"holdmail-pull", "/Users/" + odd, "Interactive"}) || got.Path != "/bin:/"+odd {
		t.Errorf("got %q", got)
	}
}

func TestTheTaskNamesItsPathsAndItsUser(t *testing.T) {
	saved := atlogin.Task(`C:\`+odd+`\holdmail.exe`, `C:\Users\`+odd, "S-1-5-21-7")
	text, err := durable.DecodeText(saved)
	if err != nil || !bytes.HasPrefix(saved, []byte("\xff\xfe<\x00")) {
		t.Fatalf("%.20q, %v; want UTF-16 with its mark", saved, err)
	}
	type task struct {
		AtLogon   string `xml:"Triggers>LogonTrigger>UserId"`
		Again     string `xml:"Triggers>TimeTrigger>Repetition>Interval"`
		User      string `xml:"Principals>Principal>UserId"`
		Limit     string `xml:"Settings>ExecutionTimeLimit"`
		Command   string `xml:"Actions>Exec>Command"`
		Arguments string `xml:"Actions>Exec>Arguments"`
		Folder    string `xml:"Actions>Exec>WorkingDirectory"`
	}
	var got task
	in := xml.NewDecoder(strings.NewReader(text))
	in.CharsetReader = func(_ string, decoded io.Reader) (io.Reader, error) { return decoded, nil }
	want := task{"S-1-5-21-7", "PT1M", "S-1-5-21-7", "PT0S", `%SystemRoot%\System32\conhost.exe`,
		`--headless "C:\` + odd + `\holdmail.exe" pull --service`, `C:\Users\` + odd}
	if err := in.Decode(&got); err != nil || got != want {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}
