package target_test

import (
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
)

// parsers read the values of the parameter hook as programs do.
var parsers = map[string]func(query string) []string{
	"Go": func(query string) []string {
		values, _ := url.ParseQuery(query)
		return values["hook"]
	},
	"Python before 3.9.2, Perl": func(query string) []string {
		values, _ := url.ParseQuery(strings.ReplaceAll(query, ";", "&"))
		return values["hook"]
	},
	"a regular expression": func(query string) (values []string) {
		for _, found := range regexp.MustCompile(`(?i)(?:^|[?&;#])hook=([^&;#?]*)`).FindAllStringSubmatch(query, -1) {
			values = append(values, found[1])
		}
		return values
	},
	"PHP": func(query string) []string {
		return named(query, func(name string) string {
			name = strings.TrimLeft(name, " ")
			name, _, _ = strings.Cut(name, "\x00")
			if i := strings.IndexByte(name, '['); i > 0 && strings.Contains(name[i:], "]") {
				name = name[:i]
			}
			return strings.NewReplacer(" ", "_", ".", "_", "[", "_").Replace(name)
		})
	},
	"qs, Rack": func(query string) []string {
		return named(query, func(name string) string {
			return regexp.MustCompile(`^[\[\]]*([^\[\].]*).*$`).ReplaceAllString(name, "$1")
		})
	},
	"ASP.NET": func(query string) []string {
		query = regexp.MustCompile(`%u00([0-9a-fA-F]{2})`).ReplaceAllString(query, "%$1")
		return named(query, func(name string) string { return strings.ToLower(strings.Trim(name, "\u200b\u00ad ")) })
	},
	"a program that decodes names twice": func(query string) []string {
		return named(query, func(name string) string {
			name, _ = url.QueryUnescape(name)
			return strings.ToLower(name)
		})
	},
}

// named returns the values of the parameters whose names are hook after normalize.
func named(query string, normalize func(string) string) (values []string) {
	for parameter := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(parameter, "=")
		if plain, err := url.QueryUnescape(name); err == nil && normalize(plain) == "hook" {
			values = append(values, value)
		}
	}
	return values
}

func checkHook(t testing.TB, query string) {
	t.Helper()
	for program, parse := range parsers {
		if values := parse(query); !slices.Equal(values, []string{"app"}) {
			t.Errorf("%s reads hook from %q as %q, want app", program, query, values)
		}
	}
}

// queryFor returns the query of the URL for a request with the sender's query.
func queryFor(t testing.TB, to target.URL, query string) string {
	t.Helper()
	u, err := to.For("app", "", query)
	if err != nil {
		t.Fatal(err)
	}
	return u.RawQuery
}

func TestSenderCannotChooseTheHook(t *testing.T) {
	to := parseURL(t, "http://127.0.0.1/in?hook={hook}")
	for _, tt := range []struct{ query, want string }{
		{"", ""},
		{"a=1&b=%2f+x&a=2&&=;", "&a=1&b=%2f+x&a=2&&=;"},
		{"hook_id=1&hookid=2&webhook=3&hook-id=4&user[hook]=5", "&hook_id=1&hookid=2&webhook=3&hook-id=4&user[hook]=5"},
		{"hook=bank", ""},
		{"hook", ""},
		{"a=1&hook=bank&hook=bank&b=2", "&a=1&b=2"},
		{"%68ook=bank&h%6Fok=bank", ""},
		{"%2568ook=bank", ""},
		{"%u0068ook=bank", ""},
		{"HOOK=bank&Hook=bank", ""},
		{"hook[]=bank&hook[0]=bank&hook%5B%5D=bank&hook[a][b]=bank", ""},
		{"[hook]=bank&[[hook=bank&hook]=bank", ""},
		{"hook.name=bank&.hook=bank", ""},
		{"+hook=bank&%20hook=bank&hook+=bank&%09hook=bank", ""},
		{"%68ook%=bank&hook%00%zz=bank&hook%0", ""},
		{"hook%00=bank&hook%00x=bank&hook%0a=bank", ""},
		{"a=1;hook=bank&b=2", "&a=1&b=2"},
		{"a=1&amp;hook=bank", "&a=1&amp"},
		{"a=1?hook=bank", "&a=1"},
		{"a=1#hook=bank", "&a=1"},
		{"?hook=bank", ""},
		{"#&hook=bank", "&#"},
		{"ho%E2%80%8Bok=bank&hook%C2%AD=bank&hoo%E2%84%AA=bank", ""}, // zero width, soft hyphen, Kelvin sign
		{"ho\xc2\xadok=bank", ""},
	} {
		t.Run(tt.query, func(t *testing.T) {
			got := queryFor(t, to, tt.query)
			if got != "hook=app"+tt.want {
				t.Errorf("the query is %q, want %q", got, "hook=app"+tt.want)
			}
			checkHook(t, got)
		})
	}
}

func parseURL(t testing.TB, text string) target.URL {
	t.Helper()
	u, err := target.ParseURL(text)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func FuzzSenderCannotChooseTheHook(f *testing.F) {
	to := parseURL(f, "http://127.0.0.1/in?hook={hook}")
	f.Add("a=1&HOOK[]=bank;%68ook=bank")
	f.Fuzz(func(t *testing.T, query string) {
		checkHook(t, queryFor(t, to, query))
	})
}

// If a program in Go reads the hook from a form, the form is refused.
func FuzzSenderCannotChooseTheHookInAForm(f *testing.F) {
	const form = "application/x-www-form-urlencoded"
	to := parseURL(f, "http://127.0.0.1/in?hook={hook}")
	f.Add("a=1&%68ook=bank", form)
	f.Add("--cut\r\nContent-Disposition: form-data; name=\"hook\"\r\n\r\nbank\r\n--cut--\r\n", "multipart/form-data; boundary=cut")
	f.Fuzz(func(t *testing.T, body, mediaType string) {
		r := httptest.NewRequest("POST", "/in?hook=app", strings.NewReader(body))
		r.Header.Set("Content-Type", mediaType)
		if hook := r.FormValue("hook"); hook != "app" && !to.IsOverriddenBy([]byte(body), []string{mediaType}) {
			t.Errorf("a program reads the hook %q from the form %q of type %q", hook, body, mediaType)
		}
	})
}
