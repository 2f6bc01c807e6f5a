package fetchcmd

import (
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli/installed/installedtest"
	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestMain(m *testing.M) { installedtest.Main(m) }

func TestCommandLines(t *testing.T) {
	for _, tt := range []struct{ line, want string }{
		{"fetch --wait 60 --relay https://a.example --relay https://b.example", ""},
		{"fetch --wait 61", "--wait"},
		{"fetch https://a.example --relay https://b.example", "either one URL"},
		{"fetch --audience=", "--audience"},
		{"fetch --max-messages 0", "--max-messages"},
	} {
		t.Run(tt.line, func(t *testing.T) {
			_, err := wallettest.Parse[struct {
				Fetch Fetch `cmd:""`
			}](t, tt.line)
			wallettest.WantError(t, err, tt.want)
		})
	}
}
