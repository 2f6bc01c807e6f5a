package walletcmd

import (
	"io"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/wallet/wallettest"
)

func TestEnvelopeFromAFile(t *testing.T) {
	for _, tt := range []struct{ name, saved, want string }{
		{"plain bytes stay as they are", "{ }\r\n\xff", "{ }\r\n\xff"},
		{"shorter than a byte order mark", "{}", "{}"},
		{"a byte order mark", "\ufeff{}", "{}"},
		{"UTF-16", "\xff\xfe{\x00}\x00", "{}"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e, err := openEnvelope(wallettest.WriteFile(t, "envelope", tt.saved))
			if err != nil {
				t.Fatal(err)
			}
			defer e.Close()
			got, err := io.ReadAll(e)
			if err != nil || string(got) != tt.want || e.size != int64(len(tt.want)) {
				t.Errorf("envelope = %q of size %d, %v; want %q", got, e.size, err, tt.want)
			}
		})
	}
}
