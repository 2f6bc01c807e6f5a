package doctor

import (
	"strings"
	"testing"

	"github.com/holdmail/holdmail/appliance/status"
)

func TestDoctorSaysHowToEndOnlyAFurtherDomain(t *testing.T) {
	s := status.Snapshot{Endpoint: "https://new.example/didcomm", Certificates: []status.Certificate{{Domain: "new.example"}, {Domain: "a.example"}, {Domain: "b.example"}}}
	var f findings
	f.certificates(s)
	f.fails(s, status.Address{Kind: status.Domain, URL: "https://b.example/didcomm"}, cause{why: "no answer", do: "check it"})
	for i, want := range []string{"", "new.example,b.example", "new.example,a.example", "new.example,a.example"} {
		if _, got, _ := strings.Cut(f[i].Do, "config set HOLDMAIL_ACME_DOMAIN="); got != want {
			t.Errorf("%s: the remedy leaves %q, want %q", f[i].Text, got, want)
		}
	}
}

func TestAFailedOrderNamesCloudflare(t *testing.T) {
	var f findings
	f.certificates(status.Snapshot{Certificates: []status.Certificate{{Failure: "refused"}, {}, {Failure: "no route", Unreached: true}, {Failure: "damaged", File: "cert.pem"}}})
	for i, got := range f {
		if strings.Contains(got.Do, "Cloudflare") != (i == 0) {
			t.Errorf("certificate %d: got %+v, want Cloudflare only for the first", i, got)
		}
	}
}
