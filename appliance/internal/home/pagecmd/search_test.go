package pagecmd

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
)

func TestASearchFindsWhatARequestContains(t *testing.T) {
	c := newComputer(t)
	c.save(
		sent{hook: "site", body: `{"name":"M\u00fcller","ref":"refs\/heads\/main"}`},
		sent{hook: "shop", body: "text=Hello+J%C3%BCrgen", headers: [][2]string{{"Content-Type", "application/x-www-form-urlencoded"}}},
		sent{hook: "shop", kind: "invoice.paid", below: "/orders?for=ann%40example.org", target: refused()},
		sent{hook: "site", body: "hello", headers: [][2]string{{"X-Request-Id", "r-4711"}, {"Authorization", "Bearer opensesame"}}},
	)
	v := c.visit()
	verify := func(blank string) { // makes it another search, which is not remembered
		t.Helper()
		for text, want := range map[string]string{
			"MÜLLER": "1-1", `"ref": heads/main`: "1-1", "hello jürgen": "2-2", "hello": "4-2", "invoice.paid": "3-3", "ann@example.org": "3-3",
			"r-4711": "4-4", "opensesame": "none[]", idOf("site"): "none[]", "hello müller": "none[]", " ": "4-1",
		} {
			if got := span(v.state("search=" + url.QueryEscape(text+blank))); !strings.HasPrefix(got, want) {
				t.Errorf("%q: got %s, want %s", text, got, want)
			}
		}
	}
	verify("")
	c.startPull()
	verify(" ")
	if got := span(v.state("search=hello&hook=shop")); !strings.HasPrefix(got, "2-2") {
		t.Errorf("in one hook: got %s, want 2-2", got)
	}
}

func TestALongSearchGoesOnWithEachCallAndFindsNewEvents(t *testing.T) {
	c := newComputer(t)
	wanted := []sent{{hook: "site", body: "needle"}}
	c.save(slices.Concat(wanted, slices.Repeat([]sent{{hook: "site"}}, searchBudget/minSearchCost))...)
	c.startPull()
	v := c.visit()
	if got := v.state("search=needle"); !got.IsSearching || len(got.Events) != 0 {
		t.Errorf("at first: %s, searching = %t; want an unfinished search", span(got), got.IsSearching)
	}
	if got := v.state("search=needle"); got.IsSearching || span(got) != "1-1: 1, older false" {
		t.Errorf("then: %s, searching = %t; want the first event", span(got), got.IsSearching)
	}
	c.post(sent{hook: "site", body: "another needle"})
	await(t, "the new event", func() bool { return len(v.state("search=needle").Events) == 2 })
}

func TestASearchFollowsTheResultsOfAnOldEvent(t *testing.T) {
	c := newComputer(t)
	c.save(slices.Repeat([]sent{{hook: "site"}}, 2*screenRows)...)
	program := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "needle", http.StatusBadRequest) }))
	defer program.Close()
	c.writeHooks("site " + idOf("site") + " to=" + program.URL + "\n")
	v := c.visit()
	if got := v.state("search=needle"); len(got.Events) != 0 {
		t.Fatalf("before the replay: got %s, want no event", span(got))
	}
	answerOf[[]row](v, "POST", "events/1/replay?again=1")
	if got := span(v.state("search=needle")); !strings.HasPrefix(got, "1-1") {
		t.Errorf("after the replay: got %s, want event 1", got)
	}
}

func TestNewerLeadsToTheScreenAbove(t *testing.T) {
	c := newComputer(t)
	c.save(slices.Repeat([]sent{{hook: "site", body: "odd"}, {hook: "shop"}}, 130)...)
	v := c.visit()
	for query, want := range map[string]uint64{
		"before=11": 61, "before=210": 260, "before=211": 0, "before=999": 0, "before=x": 0, "before=12&hook=shop": 112, "before=11&search=odd": 111,
	} {
		if got := answerOf[uint64](v, "GET", "newer?"+query); got != want {
			t.Errorf("%s: got before=%d, want %d", query, got, want)
		}
	}
}

func TestAWrongAddressLeavesTheListAndNamesNoEvent(t *testing.T) {
	c := newComputer(t)
	v := c.visit()
	wantNone := func(when string) {
		t.Helper()
		if res, body := v.call("GET", "events/7"); res.StatusCode != http.StatusNotFound || !strings.Contains(body, "no such event") {
			t.Errorf("%s: got %s %s, want no such event", when, res.Status, body)
		}
	}
	wantNone("without a log")
	c.save(sent{hook: "site"})
	wantNone("while pull is stopped")
	c.startPull()
	wantNone("while pull runs")
	for query, problems := range map[string]int{"event=abc": 0, "event=7": 0, "before=abc": 1} {
		if got := v.state(query); len(got.Events) != 1 || len(got.Problems) != problems {
			t.Errorf("%s: got %s with %q, want the list and %d problems", query, span(got), got.Problems, problems)
		}
	}
}
