package client

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestNoLossesKeepTheOwnerFromItsMail(t *testing.T) {
	expired := func(loss string) string { return `"losses":{"expired":` + loss + `,"refused":{"count":0}},` }
	three := []status.Losses{{Expired: status.Loss{Count: 3}}}
	for _, tt := range []struct {
		name, members string
		want          []status.Losses
	}{
		{"an older relay", "", nil},
		{"a count and a time", expired(`{"count":3,"last":"2026-01-02T04:04:05+01:00"}`),
			[]status.Losses{{Expired: status.Loss{Count: 3, Last: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}}}},
		{"twice", expired(`{"count":3}`) + expired(`{"count":4}`), three},
		{"a time far ahead", expired(`{"count":3,"last":"9999-12-31T23:59:59-23:00"}`), three},
		{"a time long ago", expired(`{"count":3,"last":"0000-01-01T00:00:00+23:00"}`), three},
		{"not a time", expired(`{"count":3,"last":"\u001b[2J"}`), nil},
		{"a negative count", expired(`{"count":-3}`), nil},
		{"a huge count", expired(`{"count":9223372036854775807}`), nil},
		{"beyond an integer", expired(`{"count":1e99}`), nil},
		{"null", `"losses":null,`, nil},
		{"a list", `"losses":[1],`, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got []status.Losses
			saved := 0
			receiver := &lossReceiver{func(l status.Losses) { got = append(got, l) }}
			answer := strings.NewReader(`{` + tt.members + `"messages":[{"id":"a","message":"m"}]}`)
			err := readMessages(answer, 1, 0, receiver, nil, func(Message) error { saved++; return nil })
			if err != nil || saved != 1 || !slices.Equal(got, tt.want) {
				t.Errorf("got %v, %d messages and the error %v; want %v and 1 message", got, saved, err, tt.want)
			}
		})
	}
}
