package setupcmd

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

func TestWithoutSystemdEachFlagNamesItsOwnRemedy(t *testing.T) {
	for _, tt := range []struct {
		setup          Setup
		want, unwanted string
	}{
		{Setup{Pull: "ann"}, "run " + cli.ProgramName() + " pull in another terminal", "HOLDMAIL_DATA"},
		{Setup{Data: t.TempDir()}, "set HOLDMAIL_DATA", "pull"},
	} {
		err := tt.setup.change(t.Context())
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), tt.unwanted) {
			t.Errorf("got %v, want an error with %q and without %q", err, tt.want, tt.unwanted)
		}
	}
}
