package relaydoctor

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/monitor/doctor"
	"github.com/holdmail/holdmail/appliance/internal/monitor/problemkind"
	"github.com/holdmail/holdmail/appliance/status"
)

func (f *findings) certificates(s status.Snapshot) {
	for _, c := range s.Certificates {
		domain := cmp.Or(c.Domain, "this relay")
		do := renewalAdvice(c, s.Installation) + endingAdvice(s, c.Domain)
		why := lastFailure(c)
		switch {
		case c.Expires == nil:
			f.Wrong(problemkind.CertificateMissing, do, "there is no certificate for %s yet%s", domain, why).About(c.Domain)
		case !c.Expires.After(s.Time):
			f.Wrong(problemkind.CertificateExpired, do, "the certificate for %s has expired%s", domain, why).About(c.Domain)
		case c.Starts != nil && c.Starts.Sub(s.Time) > time.Hour:
			f.Wrong(problemkind.CertificateEarly, "set the clock of this machine, or of the machine that created the certificate",
				"the certificate for %s is not valid before %s", domain, c.Starts.Format(doctor.Minute)).About(c.Domain)
		case c.Overdue(s.Time):
			f.Wrong(problemkind.CertificateOverdue, do, "the certificate for %s expires on %s, and has not been renewed%s", domain, c.Expires.Format(time.DateOnly), why).About(c.Domain)
		case c.Failure != "":
			f.Wrong(problemkind.RenewalFails, do, "the certificate for %s is valid until %s, but its renewal fails%s", domain, c.Expires.Format(time.DateOnly), why).About(c.Domain)
		default:
			f.OK("the certificate for %s is valid until %s, by its dates", domain, c.Expires.Format(time.DateOnly))
		}
		if c.File == "" && c.Failure != "" && !c.Unreached {
			f.Findings[len(f.Findings)-1].Adding(`Cloudflare's proxy also makes an order fail: set the domain's record there to "DNS only"`)
		}
	}
}

// endingAdvice says how to end a further ACME domain, such as a name that the relay had before. It returns "" for other hosts.
func endingAdvice(s status.Snapshot, host string) string {
	var others []string
	for _, c := range s.Certificates {
		if c.File == "" && c.Domain != host {
			others = append(others, c.Domain)
		}
	}
	if len(others) == 0 || len(others) == len(s.Certificates) || host == hostOf(status.Address{URL: s.Endpoint}) {
		return ""
	}
	return "; if nobody needs this name any more, end it with " + s.Installation.Command("config set HOLDMAIL_ACME_DOMAIN="+strings.Join(others, ","))
}

// lastFailure returns the end of a sentence about a certificate, or "" if nothing has failed.
func lastFailure(c status.Certificate) string {
	switch {
	case c.Failure == "":
		return ""
	case c.LastFailure == nil || c.NextTry == nil:
		return ": " + c.Failure
	}
	return fmt.Sprintf("; the next attempt is at %s, and the last one failed at %s: %s",
		c.NextTry.Local().Format(doctor.Minute), c.LastFailure.Local().Format(doctor.Minute), c.Failure)
}

func renewalAdvice(c status.Certificate, how status.Installation) string {
	retry := "; then " + how.Command("status --renew") + " retries at once"
	reach := "check that the domain points to this machine and that port 443 is forwarded to the relay"
	if status.KindOf("https://"+c.Domain) != status.Domain {
		reach = "check that the ACME server can reach this machine by that name at port 443; a public one needs a public domain in HOLDMAIL_ACME_DOMAIN"
	}
	switch {
	case c.File != "":
		return "renew " + c.File + " and its key with the program that created them; the relay reads the new files automatically"
	case c.Limited:
		return "wait for the next attempt, as the ACME server demands; meanwhile " + reach
	case c.Unreached:
		return "check this machine's connection and clock, HOLDMAIL_ACME_DIRECTORY and HOLDMAIL_ACME_CA" + retry
	case c.Failure != "":
		return "do what the ACME server's message says, and " + reach + retry
	}
	return "give the order a minute, and " + reach
}
