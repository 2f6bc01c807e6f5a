package homedoctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/internal/hooks/timelimit"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// adviseReplay puts the command that replays a delivery by its id into format. The id alone reaches all targets of the hook,
// so the command has --to unless each lacks the event. The result is "" if no target lacks it.
func adviseReplay(format string, hook pull.Hook, e journal.Entry, lacks func(journal.Target) bool) string {
	command := fmt.Sprint("holdmail hook replay ", e.Number)
	own := slices.DeleteFunc(slices.Clone(e.Targets), func(t journal.Target) bool { return t.Extra })
	allLack := len(own) >= max(1, len(hook.To)) && !slices.ContainsFunc(own, func(t journal.Target) bool { return !lacks(t) })
	switch {
	case allLack:
		return fmt.Sprintf(format, command)
	case slices.ContainsFunc(e.Targets, lacks):
		return fmt.Sprintf(format, command+toTarget) + " (name only the target that has missed it)"
	}
	return ""
}

// warnOfSecondRun returns what follows the advice to replay a delivery, or "" if pull recognises the resends of its event.
func warnOfSecondRun(hook pull.Hook, e journal.Entry) string {
	sender, err := signature.Of(hook.Verify)
	knowsIDs := err == nil && !sender.IsUnlisted()
	isUnchecked := e.Unverified || slices.ContainsFunc(e.Targets, isRefusedForPath) // the replay looks for its event
	mayBeRecognised := knowsIDs || hook.Repeats != ""
	if e.Event != [32]byte{} {
		return ""
	}
	if isUnchecked && hook.Verify != "" && mayBeRecognised {
		return ""
	}
	warning := " (pull cannot recognise a resend of this request, so if the program has accepted one, a replay does the work twice"
	if hook.ID != "" && hook.Repeats == "" && e.Size > 0 {
		warning += "; if each body has the event's own id, holdmail hook set " + hook.Name + " --repeats withhold prevents that for later events"
	}
	return warning + ")"
}

// staleAfter is the age at which the strictest libraries refuse a signature.
const staleAfter = 5 * time.Second

// adviseOnWait returns the start of the advice for a refusal that may be due to the age of the request, or "".
func (h Computer) adviseOnWait(ctx context.Context, hook pull.Hook, e journal.Entry, t journal.Target) string {
	waited := t.LastTry.Sub(cmp.Or(e.Signed, e.Received)) - t.Took
	if t.LastTry.IsZero() || waited <= staleAfter {
		return ""
	}
	request := h.requestOf(ctx, e)
	if sender, err := signature.Of(e.Verified); err == nil && e.Verified == hook.Verify && sender.SignsAnew(request) {
		return ""
	}
	do := "widen its tolerance for that age, which also gives somebody who has seen a request more time to send it again"
	switch name := signature.Renewable(request); {
	case name != "":
		do = "run holdmail hook secret " + hook.Name + " --verify " + name + ", so that each try is signed anew"
	case signature.HasExpiringToken(request): // it does not cover the body, so a wider tolerance would let others forge events for longer
		do = "let it check the token against the time in the header Holdmail-Received-At, which a late request has"
	}
	return fmt.Sprintf("the last had waited %v: if the program refuses it as too old, %s, or else ", waited.Round(time.Second), do)
}

// requestOf returns the request of a delivery, or an empty one if it cannot be read.
func (h Computer) requestOf(ctx context.Context, e journal.Entry) webhook.Request {
	var d pull.Delivery
	if h.Log != nil {
		_ = h.Log(ctx, func(log Deliveries) error {
			r, err := log.Request(ctx, fmt.Sprint(e.Number))
			if err == nil {
				d, err = pull.Open(h.Key, r.Entry, r.Sealed)
			}
			return err
		})
	}
	return d.Request
}

// certificateError begins the error of a try whose target has no certificate that pull accepts. The log has only its words.
const certificateError = "tls: failed to verify certificate"

// These follow certificateError in an alert. certificateFault returns each for itself.
const (
	otherName = ": x509: certificate is not valid for any name in the URL"
	expired   = ": x509: certificate has expired or is not yet valid"
	untrusted = ": x509: certificate is not trusted"
)

// certificateFault returns what is wrong with the certificate in such an error, without any name.
func certificateFault(text string) string {
	mentions := func(phrases ...string) bool {
		return slices.ContainsFunc(phrases, func(p string) bool { return strings.Contains(text, p) })
	}
	switch {
	case mentions("is valid for", "not valid for any", "IP SANs", "Common Name"):
		return otherName
	case mentions("expired"):
		return expired
	}
	return untrusted
}

// adviseOnCertificate returns what to do about such an error.
func (h Computer) adviseOnCertificate(hook pull.Hook, text string) string {
	switch certificateFault(text) {
	case otherName:
		return "the program's certificate is for another name than the one in its URL: give it a certificate with that name as a subject alternative name, or " + h.setTarget([]pull.Hook{hook})
	case expired:
		return "renew the program's certificate, or set the clock of this computer"
	}
	return "if you trust the program's certificate, " + fmt.Sprintf(trustAtHome, h.Files.Settings) + ", and run " + h.Restart
}

// repair returns what to do about the program that has failed for a delivery.
func (l *failedLog) repair(h Computer, e journal.Entry, t journal.Target) string {
	hook, exists := l.hookOf(e)
	switch took, p := timedOut(t), h.optionProblem(hook, t.To); {
	case t.Extra:
		return "start or correct the program of holdmail hook replay --to"
	case !exists:
		return "the hook was removed, so its deliveries will be set aside"
	case p != nil:
		return p.Do
	case took > 0 && hook.Timeout > took:
		return "the hook has a longer timeout now; if that is not enough, " + timelimit.Remedy(hook.Name, hook.Timeout)
	case took > 0:
		return "if the program needs more time, " + timelimit.Remedy(hook.Name, took)
	case isUnreachable(t.Error):
		return "start the program that receives deliveries, or correct its target: " + h.setTarget([]pull.Hook{hook})
	case strings.HasPrefix(t.Error, certificateError):
		return h.adviseOnCertificate(hook, t.Error)
	case strings.HasPrefix(t.Error, eventfilter.ErrVariable.Error()):
		return "let the script read that field from its standard input, and change --env with holdmail hook set " + hook.Name
	case t.CutShort > 0:
		return "check whether the script has done its work; if it restarts holdmail pull or the computer, let it do so last and without waiting, as with systemctl --no-block"
	}
	return fmt.Sprintf("see holdmail hook show %d, and correct the program, or its URL or path: %s", e.Number, h.setTarget([]pull.Hook{hook})) + h.unlikeShell(t)
}

// unlikeShell returns remedies, each after a semicolon, for a script that may fail only because it does not run in its
// owner's shell.
func (h Computer) unlikeShell(t journal.Target) (remedies string) {
	if _, isScript := target.Command(cmp.Or(t.To, h.Target)); !isScript {
		return ""
	}
	if strings.HasSuffix(t.Error, "exit status 127") {
		remedies = "; if it misses a command, add that folder to PATH in " + h.Files.Settings + ", and run " + h.Restart
	}
	if s, _ := h.Pull(); s != nil && s.Restricted != "" {
		remedies += "; " + s.Restricted
	}
	return remedies
}
