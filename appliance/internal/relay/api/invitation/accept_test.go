package invitation

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestWhatAcceptAsksFor(t *testing.T) {
	for _, tt := range []struct {
		accept     []string
		page, json bool
	}{
		{nil, false, false},
		{[]string{"*/*"}, false, false},
		{[]string{"application/*, text/*"}, false, false},
		{[]string{"text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,*/*;q=0.8,application/signed-exchange;v=b3;q=0.7"}, true, false},
		{[]string{"application/json"}, false, true},
		{[]string{"Application/JSON; charset=utf-8"}, false, true},
		{[]string{"application/json, text/plain, */*"}, false, true},
		{[]string{"application/json, text/html;q=0.9"}, true, true},
		{[]string{"text/html; Q=0.5", "application/json"}, true, true},
		{[]string{"application/json, text/html"}, true, false},
		{[]string{"application/json;q=0.5, text/plain"}, false, false},
		{[]string{"application/json;q=0"}, false, false},
		{[]string{"application/json, text/html;q=0"}, false, true},
		{[]string{"application/json-seq"}, false, false},
		{[]string{",;, text/html;q"}, true, false},
	} {
		r := httptest.NewRequest(http.MethodGet, local, nil)
		r.Header["Accept"] = tt.accept
		if page, json := AcceptsPage(r), PrefersJSON(r); page != tt.page || json != tt.json {
			t.Errorf("%q: accepts the page: %t, prefers JSON: %t; want %t, %t", tt.accept, page, json, tt.page, tt.json)
		}
	}
}
