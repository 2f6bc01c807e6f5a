package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestInvalidValues(t *testing.T) {
	wrong := map[string][]string{
		"port":                {"65536", "-1", "+1", "4 236", "0x10", "1e3", "99999999999999999999", ""},
		"bind":                {"0.0.0.0:80", "[::]", "a b", "-x", ""},
		"base-path":           {"didcomm", "//", "/a//b", "/:id", "/*x", "/..", "/a?b", "/as", "/archive/", "/health", ""},
		"public-url":          {"relay.example", "ftp://relay.example", "https://", "https://:80", "https://u@relay.example", "https://relay.example/?", "https://relay.example/#x", ""},
		"resolvers":           {"key,,jwk", "key,key", "did:key", "KEY", "gatekeeper,", ""},
		"web-ports":           {"0", "443,", "65536", "443-445", ""},
		"web-private":         {"yes", ""},
		"tor-proxy":           {"9050", "localhost:", "localhost:0", "localhost:65536", ":9050", "socks5://localhost:9050", "::1:9050", "a b:9050", ""},
		"deliver-private":     {"yes", ""},
		"max-deliveries":      {"0", "-1", "10001"},
		"gatekeeper":          {"localhost:4224", "unix:///run/gatekeeper"},
		"mailboxes":           {"closed", "owners", "did:cid:ann#key-1", "did:cid:ann,", "open,did:cid:ann", "/a\x00b", ""},
		"db":                  {"BOLT", "sqlite", ""},
		"data":                {""},
		"disk-floor":          {"-1", "32MiB", "2000000gb"},
		"upload-limit":        {"0", "5m", "0.5", "2gb", "0.0001kb"},
		"max-recipients":      {"0", "100001"},
		"message-ttl-ms":      {"0", "-5", "3153600000001", "1.5"},
		"max-recipient-bytes": {"0", "16mb", "1125899906842625"},
		"max-total-bytes":     {"0", "256mb"},
		"max-messages":        {"0", "1000000001"},
		"max-challenges":      {"0", "NaN"},
		"log-format":          {"xml"},
		"tls-cert":            {"", "a\x00b"},
		"acme-domain":         {"localhost", "mail.example,", "*.example.org", "192.0.2.1", "mail.example.", "a b.example", "münchen.example", "-a.example", ""},
		"acme-accept-terms":   {"no", "YES", "1", ""},
		"acme-email":          {"ann", "ann@example,bob@example", "a b@example", ""},
		"acme-http-port":      {"0", "65536"},
		"rate-limit":          {"yes", "OFF", ""},
		"rate-limit-window":   {"0", "60s", "-1", "86401"},
		"read-per-source":     {"0", "-1", "NaN"}, "read-global": {"0", "3e3"},
		"deposit-per-source-bytes": {"0", "16mb"}, "deposit-global-bytes": {"0", "-67108864"},
		"max-sources": {"0"}, "ipv6-prefix": {"47", "129"},
		"trusted-proxies":    {"10.0.0.0/33", "proxy.example", "10.0.0.1;10.0.0.2", "::ffff:10.0.0.0/104", "fe80::1%eth0", ",", ""},
		"forwarding-header":  {"x-real-ip", "either", ""},
		"proxy-protocol":     {"v2", ""},
		"listen-unix":        {strings.Repeat("/x", 54), ""},
		"listen-unix-mode":   {"660x", "0170", "01777", ""},
		"listen-unix-source": {"forwarded", ""},
		"onion-name":         {"relay.example", "http://" + torProject, torProject + ":80", "3" + torProject[1:], ""},
		"onion-listen":       {"on", "onion.sock", "0.0.0.0:80", "[::]:80", "192.0.2.1:80", "localhost:80", "127.0.0.1", "127.0.0.1:0", strings.Repeat("/x", 54), ""},
		"onion-group":        {"a b", "-tor", "tor:x", ""},
		"onion-circuits":     {"haproxy", ""}, "onion-circuits-per-window": {"0"},
		"openpayload-dns":   {"dns.example", "dns.example:53", "127.0.0.1:0", ":53", "[::1]"},
		"onion-read-global": {"0"}, "onion-deposit-global-bytes": {"0", "16mb"},
	}
	for flag, texts := range wrong {
		for _, text := range texts {
			if _, _, err := load(t, []string{"--" + flag + "=" + text}, nil); err == nil || !strings.Contains(err.Error(), "(--"+flag+")") {
				t.Errorf("--%s=%s: error is %v, want one that names the flag", flag, text, err)
			}
		}
	}
}

func TestDNSServerGetsTheUsualPort(t *testing.T) {
	for text, want := range map[string]string{"": "", "192.0.2.1": "192.0.2.1:53", "::1": "[::1]:53", "[::1]:5353": "[::1]:5353"} {
		if c, _, err := load(t, nil, []string{"HOLDMAIL_OPENPAYLOAD_DNS=" + text}); err != nil || c.OpenPayload.DNS != want {
			t.Errorf("%q: %q, %v; want %q", text, c.OpenPayload.DNS, err, want)
		}
	}
}

func TestParseSize(t *testing.T) {
	for text, want := range map[string]int64{
		"512kb": 512 << 10, "5mb": 5 << 20, "5MB": 5 << 20, "1.5mb": 3 << 19, "1gb": 1 << 30, "1048576": 1 << 20,
		"0": 0, "0.3kb": 307, "9223372036854775807": 1<<63 - 1,
	} {
		if got, ok := parseSize(text); !ok || got != want {
			t.Errorf("parseSize(%q) = %d, %v; want %d", text, got, ok, want)
		}
	}
	for _, text := range []string{
		"", "5m", "5 mb", " 5mb", "5mb ", "mb", "-1", "+1", "1.5", "1.mb", ".5mb", "1e3", "0x10", "5tb", "5b", "5mib",
		"9223372036854775808", "9999999999999999999gb", "1,5mb", "٥mb",
	} {
		if got, ok := parseSize(text); ok {
			t.Errorf("parseSize(%q) = %d, want false", text, got)
		}
	}
}

func FuzzParseSize(f *testing.F) {
	for _, text := range []string{"512kb", "5mb", "1.5MB", "1gb", "1024", "5m", "9223372036854775808", "0.000000001gb"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		n, ok := parseSize(text)
		if ok && n < 0 {
			t.Errorf("parseSize(%q) = %d", text, n)
		}
		if again, _ := parseSize(fmt.Sprint(n)); ok && again != n {
			t.Errorf("parseSize(%q) = %d, but parseSize(\"%d\") = %d", text, n, n, again)
		}
	})
}

func TestPrivateAddressesForDeliveries(t *testing.T) {
	for text, want := range map[string]string{
		"": "[]", "off": "[]", "on": "[0.0.0.0/0 ::/0]", "192.168.1.0/24, fd00::/8": "[192.168.1.0/24 fd00::/8]", "10.0.0.1": "[10.0.0.1/32]",
	} {
		c, _, err := load(t, nil, []string{"HOLDMAIL_DELIVER_PRIVATE=" + text})
		if got := fmt.Sprint(c.DeliverPrivate); err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"yes", "on,10.0.0.1", "10.0.0.0/33", "nas.lan"} {
		if _, _, err := load(t, nil, []string{"HOLDMAIL_DELIVER_PRIVATE=" + text}); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
