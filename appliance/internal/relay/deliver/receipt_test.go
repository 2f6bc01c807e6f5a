package deliver

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/network/safehttp"
	"github.com/holdmail/holdmail/appliance/internal/relay/mailbox"
	"github.com/holdmail/holdmail/ratelimit/membudget"
)

// agent is a Courier whose relay gives one answer, with the status 202 at its endpoint.
type agent struct{ answer, recipient string }

func (a *agent) Send(_ context.Context, _ safehttp.Endpoint, m safehttp.Message) error {
	a.recipient = m.Header().Get(RecipientHeader)
	return m.Targets[1].Accept(202, []byte(a.answer))
}

func TestAStoredEnvelopeIsDeliveredOnlyOnEvidenceForItsRecipient(t *testing.T) {
	long := "did:web:" + strings.Repeat("a", 600)
	for _, tt := range []struct {
		name, answer string
		to           []string // the envelope is sent for the first
		want         error
		confirmed    bool
	}{
		{"holdmail", `{"ids":["1"],"recipient":"did:web:ann"}`, []string{"did:web:ann", "did:web:bob"}, nil, true},
		{"a long DID", `{"ids":["1"],"recipient":"` + mailbox.ShortName(long) + `"}`, []string{long, "did:web:bob"}, nil, true},
		{"another recipient", `{"ids":["1","2"],"recipient":"did:web:bob"}`, []string{"did:web:ann", "did:web:bob"}, ErrUnconfirmed, false},
		{"an id for each", `{"ids":["1","2"]}`, []string{"did:web:ann", "did:web:bob"}, nil, false},
		{"an id for one of two", `{"ids":["1"]}`, []string{"did:web:ann", "did:web:bob"}, ErrUnconfirmed, false},
		{"one id twice", `{"ids":["1","1"]}`, []string{"did:web:ann", "did:web:bob"}, ErrUnconfirmed, false},
		{"two keys of one DID", `{"ids":["1"]}`, []string{"did:web:ann", "did:web:ann"}, nil, false},
		{"no id", `{"ids":[]}`, []string{"did:web:ann"}, ErrUnconfirmed, false},
		{"a status for one", "", []string{"did:web:ann"}, nil, false},
		{"a status for a group", "", []string{"did:web:ann", "did:web:bob"}, ErrUnconfirmed, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			packed := `{"protected":"e30","ciphertext":"x","recipients":[{"header":{"kid":"` + strings.Join(tt.to, `#1"}},{"header":{"kid":"`) + `#2"}}]}`
			relay, confirmed := &agent{answer: tt.answer}, false
			s := &Service{Courier: relay, Slots: NewSlots(1, Memory{Budget: membudget.NewBudget(1 << 20), PerClient: 1 << 20})}
			err := s.Send(t.Context(), safehttp.Endpoint{Scheme: "https", Host: "next.example", Port: 443},
				Stored{Size: int64(len(packed)), Body: strings.NewReader(packed), Recipient: tt.to[0], Confirmed: func() { confirmed = true }})
			if !errors.Is(err, tt.want) || confirmed != tt.confirmed || relay.recipient != mailbox.ShortName(tt.to[0]) || len(relay.recipient) > 512 {
				t.Errorf("Send for %q = %v, confirmed %t; want %v, %t", relay.recipient, err, confirmed, tt.want, tt.confirmed)
			}
		})
	}
}
