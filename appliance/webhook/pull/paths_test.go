package pull_test

import (
	"net/http"
	"net/url"
	"path"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
)

// requestURI returns the path that a program gets if a sender calls a path below a hook whose
// prefixes are paths, or "" if the hook does not accept it.
func requestURI(t testing.TB, program, paths, sent string) string {
	t.Helper()
	h := pull.Hook{}
	if paths != "" {
		if err := h.Set("paths", paths); err != nil {
			t.Fatal(err)
		}
	}
	path, err := pull.Route(h, sent)
	if err != nil {
		return ""
	}
	to, err := target.ParseURL(program)
	if err != nil {
		t.Fatal(err)
	}
	u, err := to.For("app", path, "")
	if err != nil {
		t.Fatal(err)
	}
	return u.RequestURI()
}

func TestPathsBelowAHook(t *testing.T) {
	const program = "http://127.0.0.1:5678"
	for _, tt := range []struct{ target, paths, sent, want string }{
		{program, "/webhook/,/webhook-test/", "/webhook/a", "/webhook/a"},
		{program, "/webhook/,/webhook-test/", "/webhook-test/a/b/", "/webhook-test/a/b/"},
		{program, "/webhook/", "/webhook/", "/webhook/"},
		{program, "/webhook/", "/webhook", ""},
		{program, "/webhook/", "/webhooks/a", ""},
		{program, "/webhook/", "/Webhook/a", ""},
		{program, "/webhook/", "/rest/webhook/", ""},
		{program, "/webhook/", "", ""},
		{program, "/webhook/", "/", ""},
		{program, "/webhook", "/webhook", "/webhook"},
		{program, "/webhook", "/webhook/a", "/webhook/a"},
		{program, "/webhook", "/webhooks", ""},
		{program, "/", "", "/"},
		{program, "/", "/", "/"},
		{program, "/", "/rest", "/rest"},
		{program, "", "", "/"},
		{program, "", "//", "/"},
		{program, "", "/a", ""},
		{program + "/in/", "/", "/a", "/in/a"},
		{program + "/in?hook=app", "/", "/a", "/in/a?hook=app"},
		{program + "/in%2Fbox", "/", "/a b", "/in%2Fbox/a%20b"},
		{program + "/in%2Fbox", "", "", "/in%2Fbox"},

		// One spelling for each path.
		{program, "/webhook/", "//webhook///a//", "/webhook/a/"},
		{program, "/webhook/", "/%77ebhook/%61%7Eb", "/webhook/a~b"},
		{program, "/webhook/", "/webhook/t\xc3\xbcr", "/webhook/t%C3%BCr"},
		{program, "/webhook/", "/webhook/t%c3%bcr/%E0%A4%B9%E0%A4%BF", "/webhook/t%C3%BCr/%E0%A4%B9%E0%A4%BF"},
		{program, "/webhook/", "/webhook/123:ABC-d_e.f@x,y=1+2&$!", "/webhook/123:ABC-d_e.f@x,y=1+2&$%21"},
		{program, "/webhook/", "/webhook/.well-known/v1.2", "/webhook/.well-known/v1.2"},
	} {
		if got := requestURI(t, tt.target, tt.paths, tt.sent); got != tt.want {
			t.Errorf("%q with paths=%s at %s goes to %q, want %q", tt.sent, tt.paths, tt.target, got, tt.want)
		}
	}
}

// All of these are /rest for some program.
func TestPathsThatLeaveTheirPrefixAreRefused(t *testing.T) {
	for _, escape := range []string{
		"/..", "/../", "/%2e%2e", "/.%2E", "/./..", "/a/../..", "//..",
		"%2f..%2f", "/..%2f", "/a%2F..%2F..", "/%2e%2e%2f",
		`\..\`, `/..\`, "/..%5c", "%5C..", "/a%5c..%5c..",
		"/%252e%252e", "/..%252f", "/%25252e%25252e", "/..%u2216", "/%u002e%u002e",
		"/..;", "/..;a=b", "/..%3b", "/%2e%2e;x", "/;/..", "/;a=b/../..", // Tomcat, Jetty, Spring
		"/..%00", "/..%00.json", "/..%0a", "/..%09", "/.%0d.", "/..%7f",
		"/..%3f", "/..%23", "/..#", "/.. ", "/..%20", "/..+", "/ ..", "/.%20.", "/..%20/", "/...", "/....", "/..../", // Windows
		"/%c0%ae%c0%ae", "/..%c0%af", "/%e0%80%ae.", "/..%c1%9c", "/.%ae", // overlong UTF-8
		"/%ef%bc%8e%ef%bc%8e", "/..%ef%bc%8f", "/..%e2%88%95", "/..%ef%bc%bc", "/%e2%80%a4%e2%80%a4", "/%e2%80%a5", "/..%c2%a5", // look-alikes
		"/.%e2%80%8b.", "/.%c2%ad.", "/.%ef%bb%bf.", "/.%c3%a9.", "/.%cc%81.", // dropped on the way to ASCII
		"/..%", "/..%2", "/..%zz",
	} {
		if got := requestURI(t, "http://127.0.0.1:5678", "/webhook/", "/webhook"+escape+"/rest"); got != "" {
			t.Errorf("%q goes to %q, want it refused", escape, got)
		}
	}
}

// readers are what programs do with a path before they look up who answers it.
var readers = map[string]func(path string) string{
	"Go":            func(p string) string { return p },
	"decoded twice": func(p string) string { return decoded(p) },
	"a form":        func(p string) string { return strings.ReplaceAll(p, "+", " ") },
	"Windows": func(p string) string {
		return perSegment(strings.ReplaceAll(p, `\`, "/"), func(s string) string { return trimName(s) })
	},
	"Java": func(p string) string {
		return perSegment(p, func(s string) string { s, _, _ = strings.Cut(s, ";"); return s })
	},
	"C":                func(p string) string { p, _, _ = strings.Cut(p, "\x00"); return p },
	"parsed as a URL":  func(p string) string { return p[:strings.IndexAny(p+"?", "?#")] },
	"ASCII":            func(p string) string { return strings.Map(ascii, p) },
	"without controls": func(p string) string { return strings.Map(printable, p) },
	"look-alikes": func(p string) string {
		return strings.NewReplacer("／", "/", "∕", "/", "⁄", "/", "．", ".", "․", ".", "‥", "..", "…", "...", "＼", `\`, "¥", `\`, "；", ";", "％", "%").Replace(p)
	},
}

func decoded(p string) string {
	if d, err := url.PathUnescape(p); err == nil {
		return d
	}
	return p
}

func perSegment(p string, change func(string) string) string {
	segments := strings.Split(p, "/")
	for i, s := range segments {
		segments[i] = change(s)
	}
	return strings.Join(segments, "/")
}

// trimName drops what Windows drops from the end of a name, but keeps "..".
func trimName(s string) string {
	if trimmed := strings.Trim(s, " "); strings.HasPrefix(trimmed, "..") && strings.Trim(trimmed, ". ") == "" {
		return ".."
	}
	return strings.TrimRight(s, ". ")
}

func ascii(c rune) rune {
	if c > 0x7f {
		return -1
	}
	return c
}

func printable(c rune) rune {
	if c < ' ' || c == 0x7f {
		return -1
	}
	return c
}

// No program may read an accepted path as one outside the prefix, also if it does two of these
// things one after the other.
func FuzzSenderStaysBelowThePrefix(f *testing.F) {
	for _, seed := range []string{"/webhook/a", "/webhook/..%2frest", "/webhook/%252e%252e/rest", "/webhook/..;/rest", "//webhook/.%20./é", "/webhook/%ef%bc%8e./x"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, sent string) {
		uri := requestURI(t, "http://127.0.0.1:5678", "/webhook/", sent)
		if uri == "" {
			return
		}
		for first, read := range readers {
			for second, readAgain := range readers {
				got := path.Clean(readAgain(read(decoded(uri)))) + "/"
				if !strings.HasPrefix(got, "/webhook/") {
					t.Errorf("%q goes to %q, which is %q for a program that reads %s, then %s", sent, uri, got, first, second)
				}
			}
		}
	})
}

func TestRefusedPathIsAnsweredWith404(t *testing.T) {
	h := newHome(t)
	h.hooks = []pull.Hook{{ID: "secret-id", Name: "app", Paths: []string{"/webhook/"}}}
	var all []delivery
	for id, path := range map[string]string{"inside": "/webhook/a", "outside": "/rest/a", "root": "", "dots": "/webhook/../rest"} {
		r := post(id, [2]string{"Webhook-Id", id})
		r.URL = "https://relay.example/hooks/secret-id" + path + "?a=b"
		d := h.seal(id, h.now, r)
		d.Live = true
		all = append(all, d)
	}
	h.relay.add(all...)
	h.mustPullOnce()
	h.expect("inside", "dots inside outside root")
	if got := h.handler.got[0].Path; got != "/webhook/a" {
		t.Errorf("the handler got the path %q, want /webhook/a", got)
	}
	for id, want := range map[string]int{"inside": 200, "outside": 404, "root": 404, "dots": 404} {
		if got := h.relay.answers[id].Status; got != want {
			t.Errorf("the sender of %s got %d, want %d", id, got, want)
		}
	}
}

func TestMethodsOfDeliveries(t *testing.T) {
	for method, delivered := range map[string]bool{http.MethodPatch: true, http.MethodDelete: true, http.MethodHead: false, http.MethodTrace: false, "post": false} {
		h := newHome(t)
		r := post("x")
		r.Method = method
		h.relay.add(h.seal("d1", h.now, r))
		h.mustPullOnce()
		if got := len(h.handler.deliveredIDs()) == 1; got != delivered {
			t.Errorf("%s: delivered %v, want %v", method, got, delivered)
		}
	}
}
