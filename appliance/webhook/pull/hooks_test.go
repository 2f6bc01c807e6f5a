package pull_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// root begins a full path on this system.
var root = filepath.VolumeName(os.TempDir()) + string(filepath.Separator)

func TestThePathOfAProgramMayBeInQuotes(t *testing.T) {
	for option, path := range map[string]string{
		`to=exec:"/Ann Lee\a.bat"`:            `/Ann Lee\a.bat`,
		`TO="exec:/Ann Lee/a"`:                `/Ann Lee/a`,
		`to=exec:"/build #1, deadline=1s\"`:   `/build #1, deadline=1s\`,
		`to=exec:"/say ""hi"" "`:              `/say "hi" `,
		`to=exec:“/Ann Lee/a”`:                `/Ann Lee/a`,
		`to=„exec:/Ann Lee/a“`:                `/Ann Lee/a`,
		`to=exec:"/Ann Lee"/a`:                `/Ann Lee/a`,
		"to=exec:\"/é\u3000\xe9\"":            "/é\u3000\xe9",
		`to=exec:/a"b # a quote in a word: "`: `/a"b`,
		`to=exec:/a,to=exec:"b # "`:           `/a,to=exec:"b`,
	} {
		option = strings.Replace(option, "/", root, 1)
		want := pull.Hook{ID: "abc", Name: "abc", To: []string{"exec:" + root + path[1:]}}
		for _, text := range []string{"abc " + option + ` # to=exec:"/x y"`, "abc\t" + option + "\r\n# \"", want.Line()} {
			got, err := pull.ParseHooks(strings.NewReader(text))
			if err != nil || !reflect.DeepEqual(got, []pull.Hook{want}) {
				t.Errorf("ParseHooks(%q) = %+v, %v; want %+v", text, got, err, want)
			}
		}
	}
}

func TestCurlyQuotesCountAsQuotes(t *testing.T) {
	for options, want := range map[string][]string{
		`if=“ref=refs/heads/main”`:          {"ref=refs/heads/main"},
		`if=“name=Ann #1” if=”b=2” # “c”`:   {"name=Ann #1", "b=2"},
		`if=„name=Ann Lee“ if="b=2 3"`:      {"name=Ann Lee", "b=2 3"},
		`if=‘name=Ann’s dog’ if=‚b=2‘`:      {"name=Ann’s dog", "b=2"},
		`if=“name=James’ "dog"”`:            {`name=James’ "dog"`},
		`if=“a=1"`:                          {"a=1"},
		`if=“a=1’`:                          {"a=1"},
		`if=‘a=1” if=b=2`:                   {"a=1", "b=2"},
		`if=“a=1`:                           {"a=1"},
		`if=title=“Hi” if="title=a if=“b”"`: {"title=“Hi”", "title=a if=“b”"},
		`if="“a”=1"`:                        {"“a”=1"},
	} {
		hook := pull.Hook{ID: "abc", Name: "abc", If: want}
		for _, text := range []string{"abc " + options + "\r\n# ”", hook.Line()} {
			if got, err := pull.ParseHooks(strings.NewReader(text)); err != nil || !reflect.DeepEqual(got, []pull.Hook{hook}) {
				t.Errorf("ParseHooks(%q) = %+v, %v; want the conditions %q", text, got, err, want)
			}
		}
	}
}

func TestAWrongPathOfAProgramIsRefusedWithItsCause(t *testing.T) {
	foreign := `C:\Ann Lee\a.bat`
	if filepath.IsAbs(foreign) {
		foreign = "/home/ann lee/a"
	}
	for to, want := range map[string]string{
		`exec:` + root + `script --with arguments`: "no arguments",
		`exec:` + root + `Ann Lee`:                 "two quotes",
		`exec:"` + root + "Ann Lee\nb\"":           "two quotes",
		`exec:"` + foreign + `"`:                   "want the full path",
	} {
		_, err := pull.ParseHooks(strings.NewReader("a to=" + to))
		if err == nil || !strings.Contains(err.Error(), "line 1: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", to, err, want)
		}
	}
	if err := new(pull.Hook).Set("to", "exec:"+root+"a\nb"); err == nil {
		t.Error("a path may have a line break")
	}
}

func TestParseHooks(t *testing.T) {
	for line, want := range map[string]pull.Hook{
		" abc-1":                     {ID: "abc-1", Name: "abc-1"},
		"github -x_9  deadline=2.5s": {ID: "-x_9", Name: "github", Deadline: 2500 * time.Millisecond},
		"abc ready=405":              {ID: "abc", Name: "abc", Ready: pull.Ready{Status: 405}},
		"abc ready=/healthz?all=1 to=exec:" + root + "true": {
			ID: "abc", Name: "abc", Ready: pull.Ready{Status: 200, Path: "/healthz?all=1"}, To: []string{"exec:" + root + "true"},
		},
		"n8n abc paths=/webhook/,/a.b//c paths=/é/ to=http://127.0.0.1:5678": {
			ID: "abc", Name: "n8n", Paths: []string{"/webhook/", "/a.b/c", "/é/"}, To: []string{"http://127.0.0.1:5678"},
		},
		"n8n abc to=https://ann:x=y@app.lan/{hook}?a=b,c to=http://[::1]:80 paths=/ deadline=3s ready=200": {
			ID: "abc", Name: "n8n", Deadline: 3 * time.Second, Paths: []string{"/"},
			To: []string{"https://ann:x=y@app.lan/{hook}?a=b,c", "http://[::1]:80"}, Ready: pull.Ready{Status: 200},
		},
	} {
		for _, text := range []string{"# mine\n\n" + line + "\n", want.Line()} {
			got, err := pull.ParseHooks(strings.NewReader(text))
			if err != nil || !reflect.DeepEqual(got, []pull.Hook{want}) {
				t.Errorf("ParseHooks(%q) = %+v, %v; want %+v", text, got, err, want)
			}
		}
	}
}

func TestMalformedHooksAreRefused(t *testing.T) {
	for _, text := range []string{
		"a b c", "a/b", "..", ".. abc", "a b\nc b", "a b\na c", "a é", "deadline=3s", "a deadline=3s b",
		"a deadline=10s", "a deadline=0s", "a deadline=x", "a deadline=",
		"a ready=x", "a ready=0", "a ready=600", "a ready=//evil.example/", "a ready=http://x/", "a color=red",
		"a paths=", "a paths=webhook/", "a paths=/a/,", "a paths=/a/../b/", "a paths=/a%2fb/", "a paths=/a;b/",
		"a to=", "a to=127.0.0.1:3000", "a to=exec:", "a to=exec:bin/x", "a to=exec:~/x", "a to=http://{hook}.lan", "a to=http://x to=http://x",
		"a to=http://1 to=http://2 to=http://3 to=http://4 to=http://5 to=http://6 to=http://7 to=http://8 to=http://9",
	} {
		if got, err := pull.ParseHooks(strings.NewReader(text)); err == nil {
			t.Errorf("ParseHooks(%q) = %+v, want an error", text, got)
		}
	}
}

func TestErrorsOfHooksDoNotContainPasswords(t *testing.T) {
	_, err := pull.ParseHooks(strings.NewReader("a to=http://ann:hunter2@x y/"))
	if err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("ParseHooks: %v, want an error without the password", err)
	}
}
