package identitycmd

import (
	"testing"

	"github.com/holdmail/holdmail/cmd/holdmail/internal/walletcmd/wallettest"
)

func TestCommandLinesOfIdentity(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"identity new --replace", "need --relay"},
		{"identity relays --none https://a.example", "either URLs or --none"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			_, err := wallettest.Parse[struct {
				Identity Identities `cmd:""`
			}](t, tt.line)
			wallettest.WantError(t, err, tt.want)
		})
	}
}
