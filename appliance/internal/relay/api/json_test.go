package api_test

import (
	"encoding/json/jsontext"
	"slices"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
)

func TestObject(t *testing.T) {
	deep := strings.Repeat("[", 9000) + strings.Repeat("]", 9000)
	for _, tt := range []struct {
		name, body string
		want       []string // name=value for each member; nil means that the body is refused
	}{
		{"empty", ` { } `, []string{}},
		{"members in order", `{"b":1,"a":[{"c":null}]}`, []string{"b=1", `a=[{"c":null}]`}},
		{"a duplicate member", `{"a":1,"a":2}`, []string{"a=1", "a=2"}},
		{"letter case counts", `{"A":1,"a":2}`, []string{"A=1", "a=2"}},
		{"escaped name", `{"\u0061":"\u0061"}`, []string{`a="\u0061"`}},
		{"deep", `{"a":` + deep + `}`, []string{"a=" + deep}},
		{"an empty body", ``, nil},
		{"array", `[]`, nil},
		{"string", `"{}"`, nil},
		{"cut short", `{"a":1`, nil},
		{"two objects", `{}{}`, nil},
		{"trailing comma", `{"a":1,}`, nil},
		{"comment", `{} // `, nil},
		{"nested too deeply", strings.Repeat(`{"a":`, 100_000), nil},
		{"name without a value", `{"a"}`, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := []string{}
			err := api.Object([]byte(tt.body), func(name string, value jsontext.Value) { got = append(got, name+"="+string(value)) })
			if tt.want == nil {
				checkStatus(t, err, 400)
				return
			}
			if err != nil || !slices.Equal(got, tt.want) {
				t.Errorf("Object = %v, %v; want %v", got, err, tt.want)
			}
		})
	}
}

func TestString(t *testing.T) {
	for value, want := range map[string]string{`"a\"b"`: `a"b`, `""`: "", `"\ud800"`: "\uFFFD"} {
		if got, ok := api.String(jsontext.Value(value)); !ok || got != want {
			t.Errorf("String(%s) = %q, %v", value, got, ok)
		}
	}
	for _, value := range []string{``, `1`, `null`, `["a"]`, `{}`} {
		if got, ok := api.String(jsontext.Value(value)); ok {
			t.Errorf("String(%s) = %q", value, got)
		}
	}
}

func TestItems(t *testing.T) {
	for value, want := range map[string]string{
		`[]`: ``, `["a", "b"]`: `"a" "b"`, `["a",1,null,[["b"]],{"a":1,"a":2},true]`: `"a" 1 null [["b"]] {"a":1,"a":2} true`,
		``: `false`, `"a"`: `false`, `{}`: `false`, `null`: `false`, `[1`: `1 false`,
	} {
		var got []string
		if !api.Items(jsontext.Value(value), func(item jsontext.Value) { got = append(got, string(item)) }) {
			got = append(got, "false")
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("Items(%s) = %s, want %s", value, got, want)
		}
	}
}

func TestStrings(t *testing.T) {
	for value, want := range map[string]bool{
		`[]`: true, `["a", "b"]`: true,
		``: false, `"a"`: false, `{}`: false, `["a",1]`: false, `[["a"]]`: false, `[null]`: false,
	} {
		if got := api.Strings(jsontext.Value(value), func(string) {}); got != want {
			t.Errorf("Strings(%s) = %v, want %v", value, got, want)
		}
	}
}
