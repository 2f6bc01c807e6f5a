package wallet

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestEnteredRelays(t *testing.T) {
	for _, tt := range []struct {
		name   string
		relays []string
		want   string
	}{
		{"none", nil, ""},
		{"eight", slices.Repeat([]string{"https://a.example"}, 8), ""},
		{"nine", slices.Repeat([]string{"https://a.example"}, 9), "at most 8 relays"},
		{"no scheme", []string{"https://a.example", "b.example"}, `"b.example"`},
		{"two in one argument", []string{"https://a.example,https://b.example"}, `"https://a.example,https://b.example"`},
	} {
		t.Run(tt.name, func(t *testing.T) { wallettest.WantError(t, CheckEnteredRelays(tt.relays), tt.want) })
	}
}

func TestRestrictionsOfOneRelayAmongSeveral(t *testing.T) {
	for _, tt := range []struct {
		count       int
		address     string
		maxEnvelope int64
		namedOnly   bool
	}{
		{1, "https://a.example", 800, false},
		{2, "https://a.example", 400, true},
		{2, "http://192.168.1.2:4236", 400, true},
		{8, "http://localhost:4236", 100, false},
	} {
		relay := &client.Client{MaxAnswer: 800}
		OneOf(tt.count, relay, tt.address)
		if relay.MaxEnvelope != tt.maxEnvelope || relay.NamedOnly != tt.namedOnly {
			t.Errorf("%s of %d: MaxEnvelope = %d, NamedOnly = %v; want %d, %v", tt.address, tt.count, relay.MaxEnvelope, relay.NamedOnly, tt.maxEnvelope, tt.namedOnly)
		}
	}
}

func TestErrorsOfSeveralRelays(t *testing.T) {
	busy, refused := cli.Temporary(errors.New("busy")), errors.New("refused")
	for _, tt := range []struct {
		name      string
		errs      []error
		want      string
		temporary bool
	}{
		{"none fails", []error{nil, nil}, "", false},
		{"one is busy", []error{nil, busy}, "1 of 2 relays failed, read again later: b: busy", true},
		{"one refuses", []error{refused, nil}, "1 of 2 relays failed: a: refused", false},
		{"one refuses and one is busy", []error{refused, busy}, "2 of 2 relays failed: a: refused; b: busy", false},
		{"one has another name", []error{client.ErrAudience, nil}, "set HOLDMAIL_PUBLIC_URL at that relay", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			err := JoinErrors([]string{"a", "b"}, tt.errs, "read", false)
			wallettest.WantError(t, err, tt.want)
			wallettest.WantTemporary(t, err, tt.temporary)
		})
	}
}

func TestAdviceWhenThereIsTooMuchMail(t *testing.T) {
	for _, tt := range []struct {
		name        string
		err         error
		again, want string
		temporary   bool
	}{
		{"no error", nil, "fetch", "", false},
		{"too long", client.ErrTooLong, "fetch", "raise --max-answer", false},
		{"too many, and they leave the relay", fmt.Errorf("x: %w", client.ErrTooMany), "fetch", "fetch again for the rest", true},
		{"too many, and they stay", client.ErrTooMany, "", "raise --max-messages", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			err := ExplainFetch(tt.err, tt.again)
			wallettest.WantError(t, err, tt.want)
			wallettest.WantTemporary(t, err, tt.temporary)
		})
	}
}
