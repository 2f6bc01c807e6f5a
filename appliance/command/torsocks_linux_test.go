package command

import (
	"strings"
	"testing"
)

func TestUnderTorsocksNoServiceIsSetUpThatCallsDirectly(t *testing.T) {
	t.Setenv("LD_PRELOAD", "libtorsocks.so")
	t.Setenv("TORSOCKS_TOR_ADDRESS", "127.0.0.1")
	t.Setenv("TORSOCKS_TOR_PORT", "1")
	for line, want := range map[string]string{
		"setup --pull ann":            "HOLDMAIL_PULL_SOCKS=127.0.0.1:1",
		"setup --https relay.invalid": "run this without torsocks",
	} {
		command, err := newParser().Parse(strings.Fields(line))
		if err != nil {
			t.Fatal(err)
		}
		if err := checkTorsocks(command); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", line, err, want)
		}
	}
}
