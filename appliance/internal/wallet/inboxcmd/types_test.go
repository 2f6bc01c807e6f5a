package inboxcmd

import (
	"io"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

// TestTheScriptHasTheTypesOfTheCalls compares server.js, against which tsc checks the script, with the Go types.
func TestTheScriptHasTheTypesOfTheCalls(t *testing.T) {
	s := new(server)
	inGo := map[string]string{
		"state": signature(s.state), "fetch": signature(s.fetch), "message": signature(s.message), "copy": signature(s.index.ownMessage),
		"file": signature(s.file), "zip": signature(s.files), "conversation": signature(s.index.conversation), "texts": signature(s.texts),
		"mark": signature(s.mark), "unread": signature(s.unread), "count": signature(s.index.count), "delete": signature(s.delete),
		"try": signature(s.onQueued(nil)), "withdraw": signature(s.onQueued(nil)), "accept": signature(s.onQueued(nil)),
		"prepare": signature(s.prepare), "end": signature(s.end), "stop": signature(s.stop),
		"name": signature(s.name), "block": signature(s.block), "dismiss": signature(s.dismiss),
	}
	inScript := callsInScript(t)
	typed := len(s.routes()) - 1 // submit takes no JSON
	want(t, "the calls of the script and of this test", [2]int{len(inScript), len(inGo)}, [2]int{typed, typed})
	for name, types := range inGo {
		want(t, name, inScript[name], types)
		want(t, name+" has a route", s.routes()["POST /"+name] != nil, true)
	}
}

// callsInScript returns the types of each call, without spaces and with all names of types expanded.
func callsInScript(t *testing.T) map[string]string {
	script, err := scripts.ReadFile("script/server.js")
	must(t, err)
	named, calls := map[string]string{}, map[string]string{}
	for _, m := range regexp.MustCompile(`@(typedef|property) \{([^@/]*)\} (\w+)`).FindAllStringSubmatch(string(script), -1) {
		text := regexp.MustCompile(`[\s*]`).ReplaceAllString(m[2], "")
		text = regexp.MustCompile(`'\w+'(\|'\w+')*`).ReplaceAllString(text, "string")
		text = regexp.MustCompile(`\b[A-Z]\w*`).ReplaceAllStringFunc(text, func(name string) string { return named[name] })
		if m[1] == "typedef" {
			named[m[3]] = text
		} else {
			calls[m[3]] = text
		}
	}
	return calls
}

func signature[In, Out any](func(In) (Out, error)) string {
	return "[" + scriptType(reflect.TypeFor[In]()) + "," + scriptType(reflect.TypeFor[Out]()) + "]"
}

// scriptType describes the JSON of a Go type as the script does.
func scriptType(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[time.Time](), reflect.TypeFor[[]byte]():
		return "string"
	case reflect.TypeFor[opening.Attachment](), reflect.TypeFor[[]opening.Attachment](): // a download is no JSON
		return "never"
	}
	switch t.Kind() {
	case reflect.Bool:
		return "boolean"
	case reflect.Int, reflect.Int64, reflect.Uint, reflect.Uint32:
		return "number"
	case reflect.Slice:
		return scriptType(t.Elem()) + "[]"
	case reflect.Pointer:
		return scriptType(t.Elem()) + "|null"
	case reflect.Struct:
		var members []string
		for _, f := range reflect.VisibleFields(t) {
			if name, _, isOptional := strings.Cut(f.Tag.Get("json"), ",omit"); isOptional {
				members = append(members, name+"?:"+strings.TrimSuffix(scriptType(f.Type), "|null"))
			} else if !f.Anonymous {
				members = append(members, name+":"+scriptType(f.Type))
			}
		}
		return "{" + strings.Join(members, ",") + "}"
	}
	return t.Kind().String()
}

// The scripts share one scope, in which a second function silently replaces the first. tsc allows that.
func TestNoTwoScriptsHaveTheSameFunction(t *testing.T) {
	res, err := http.Get(newOwner(t).page.URL)
	must(t, err)
	defer res.Body.Close()
	page, err := io.ReadAll(res.Body)
	must(t, err)
	counts := map[string]int{}
	for _, m := range regexp.MustCompile(`(?m)^(?:async )?function (\w+)`).FindAllStringSubmatch(string(page), -1) {
		counts[m[1]]++
		want(t, "functions named "+m[1], counts[m[1]], 1)
	}
	want(t, "functions named sendDraft", counts["sendDraft"], 1)
}
