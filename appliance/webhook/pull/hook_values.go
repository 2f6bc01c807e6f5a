package pull

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/internal/hooks/eventfilter"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/internal/hooks/target"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/identity"
	"github.com/holdmail/holdmail/appliance/webhook/pull/internal/plan"
)

// MaxDeadline is how long the sender of a delivery can wait for a response at most.
const MaxDeadline = 9 * time.Second

// maxTargets is how many targets a hook may have.
const maxTargets = 8

// deadline returns how long the relay lets senders wait, or 0 for its default. Hook.Deadline overrides the sender's known
// timeout.
func (h Hook) deadline() time.Duration {
	sender, _ := signature.Of(h.Verify) // the zero Sender has no limit
	return cmp.Or(h.Deadline, sender.Deadline)
}

// deadlineFor returns how long the relay lets the sender of a request wait.
func (h Hook) deadlineFor(r webhook.Request) time.Duration {
	headers := http.Header{}
	for _, header := range r.Headers {
		headers.Add(header[0], header[1])
	}
	return cmp.Or(h.deadline(), signature.DeadlineOf(headers, r.Query()), MaxDeadline)
}

func parseSender(text string) (string, error) {
	sender, err := signature.Of(text)
	return sender.Name, err
}

func addTypes(types []string, list string) ([]string, error) {
	more, err := eventfilter.ParseTypes(list)
	return append(types, more...), err
}

func addCondition(conditions []string, text string) ([]string, error) {
	_, err := eventfilter.ParseCondition(text)
	return append(conditions, text), err
}

func addPattern(patterns []string, text string) ([]string, error) {
	_, err := eventfilter.ParsePattern(text)
	return append(patterns, text), err
}

func addVariable(variables []string, text string) ([]string, error) {
	v, err := eventfilter.ParseVariable(text)
	if err == nil && slices.ContainsFunc(variables, func(other string) bool { return strings.HasPrefix(other, v.Name+"=") }) {
		err = fmt.Errorf("the hook sets %s already", v.Name)
	}
	return append(variables, text), err
}

// Variables returns NAME=value for each element of Env, with the fields of a request.
func (h Hook) Variables(r webhook.Request) (all []string, err error) {
	if len(h.Env) == 0 {
		return nil, nil
	}
	if sender, _ := signature.Of(h.Verify); sender.IsChallenge(r) {
		r = webhook.Request{} // a challenge bypasses the filter, so do not expose its fields
	}
	document := eventfilter.DocumentOf(r.Body)
	query, _ := url.ParseQuery(strings.ReplaceAll(r.Query(), ";", "%3B")) // malformed parameters are ignored
	for _, text := range h.Env {
		v, err := eventfilter.ParseVariable(text)
		if err != nil {
			return nil, err
		}
		value, err := v.Value(document, query)
		if err != nil {
			return nil, err
		}
		all = append(all, v.Name+"="+value)
	}
	return all, nil
}

func parseFolder(path string) (string, error) {
	if !filepath.IsAbs(path) || strings.ContainsFunc(path, unicode.IsControl) {
		return "", errors.New("want the full path of a folder")
	}
	return path, nil
}

func parseRelay(text string) (string, error) {
	u, err := url.Parse(strings.TrimRight(text, "/"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return "", errors.New("want a URL such as https://relay.example")
	}
	return u.String(), nil
}

func parseDeadline(text string) (time.Duration, error) {
	deadline, err := spelling.Duration(text, 0)
	if err != nil {
		return 0, fmt.Errorf("want more than 0s and at most %v: %w", MaxDeadline, err)
	}
	if deadline <= 0 || deadline > MaxDeadline {
		return 0, fmt.Errorf("want more than 0s and at most %v", MaxDeadline)
	}
	return deadline, nil
}

func parseOrder(text string) (string, error) {
	if order := spelling.Word(text); order == plan.Strict || order == plan.Latest {
		return order, nil
	}
	return "", errors.New("want strict or latest")
}

// withhold is the only value of Hook.Repeats.
const withhold = "withhold"

func parseRepeats(text string) (string, error) {
	if spelling.Word(text) != withhold {
		return "", errors.New("want withhold; without this option, equal requests all run")
	}
	return withhold, nil
}

// passOutput is the only value of Hook.Answer.
const passOutput = "output"

func parseAnswer(text string) (string, error) {
	if spelling.Word(text) != passOutput {
		return "", errors.New("want output; without this option, what a script prints stays in the log")
	}
	return passOutput, nil
}

func parseDuration(text string) (time.Duration, error) {
	d, err := spelling.Duration(text, 0)
	if err != nil {
		return 0, fmt.Errorf("want a duration such as 10m: %w", err)
	}
	if d <= 0 {
		return 0, errors.New("want a duration above 0, such as 10m")
	}
	return d, nil
}

// durationText returns 10m in the place of 10m0s.
func durationText(d time.Duration) string {
	text := d.String()
	if d%time.Minute == 0 {
		text = strings.TrimSuffix(text, "0s")
	}
	if d%time.Hour == 0 {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// addPrefixes adds a list such as /webhook/,/webhook-test/ to prefixes.
func addPrefixes(prefixes []string, list string) ([]string, error) {
	for path := range strings.SplitSeq(list, ",") {
		prefix, err := identity.JoinSegments(path)
		if err != nil {
			return nil, errors.New("want path prefixes, separated by commas, such as /webhook/,/webhook-test/")
		}
		prefixes = append(prefixes, prefix)
	}
	return prefixes, nil
}

func addTarget(targets []string, text string) ([]string, error) {
	if err := target.Check(text); err != nil {
		return nil, err
	}
	if slices.Contains(targets, text) {
		return nil, errors.New("the hook has this target already")
	}
	if len(targets) == maxTargets {
		return nil, fmt.Errorf("want at most %d targets", maxTargets)
	}
	return append(targets, text), nil
}

// Ready says how a program shows that it is ready for deliveries. The zero value means that it always is.
type Ready struct {
	Status int    // the status of its response to a GET
	Path   string // the path of that GET; "" means the path of the delivery
}

// parseReady reads a status such as 405, or a path such as /healthz, which then answers 200.
func parseReady(text string) (Ready, error) {
	if u, err := url.Parse(text); err == nil && strings.HasPrefix(text, "/") && u.Host == "" && u.Fragment == "" {
		return Ready{http.StatusOK, text}, nil
	}
	status, err := strconv.Atoi(text)
	if err != nil || status < 200 || status > 599 {
		return Ready{}, errors.New("want the HTTP status of a program that is ready, such as 405, or a path that answers 200 then, such as /healthz")
	}
	return Ready{Status: status}, nil
}

// String returns what parseReady reads as r.
func (r Ready) String() string {
	if r.Path != "" {
		return r.Path
	}
	return strconv.Itoa(r.Status)
}
