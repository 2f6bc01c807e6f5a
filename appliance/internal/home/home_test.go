package home

import (
	"strings"
	"testing"
	"time"
)

func TestMaxAgeNeedsAUnitAndARange(t *testing.T) {
	for text, want := range map[string]string{"30": "no unit", "0": "above 0", "-7d": "negative", "36501d": "up to 36500d", "1M": "ambiguous"} {
		var a maxAge
		if err := a.UnmarshalText([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", text, err, want)
		}
	}
	var a maxAge
	if err := a.UnmarshalText([]byte("30 days")); err != nil || time.Duration(a) != 30*24*time.Hour {
		t.Errorf("30 days = %v, %v", time.Duration(a), err)
	}
}

func TestAlertsUseTheSocksProxyOfTheRelay(t *testing.T) {
	t.Setenv("https_proxy", "")
	for _, tt := range []struct{ socks, proxy, want string }{
		{"", "", ""}, {"", "http://proxy.example:3128", ""},
		{"127.0.0.1:9050", "socks5://proxy.example", "127.0.0.1:9050"}, {"", "socks5h://127.0.0.1:9150", "127.0.0.1:9150"},
	} {
		t.Setenv("HTTPS_PROXY", tt.proxy)
		if got := (Flags{Socks: tt.socks}).SocksProxy(); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
