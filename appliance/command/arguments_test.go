//go:build linux

package command

import (
	"strings"
	"testing"
)

func TestAnArgumentThatIsDroppedOrMistakenGetsAWarning(t *testing.T) {
	for line, want := range map[string]string{
		"identity new --relay https://a.example --relay=https://b.example": "https://b.example replaces https://a.example",
		"send ann --identity=a hi --identity b --identity c":               "c replaces a and b",
		"read --relay https://a/didcomm,https://b/didcomm":                 "taken as one URL; repeat the flag",
		"identity relays https://a/didcomm,https://b/didcomm":              "taken as one URL; put spaces",
		"policy refuse --tag a --tag b":                                    "once for each tag",
		"send ann --private --private=off":                                 "--private takes one value",
		"send ann --anonymous false":                                       "--anonymous=false",
		"serve --port 1 --port 2":                                          "--port takes one value, and was given several: only the last one counts",
		"mailbox allow a --notify https://a/secret --notify https://b":     "only the last one counts",
		"policy show --relay https://a:secret@a --relay https://b":         "only the last one counts",

		"read --relay https://a.example --relay https://b.example": "",
		"send ann --attach a --attach b --anonymous yes":           "",
		"send ann --retry 5 --retry=5 --private --private":         "",
		"send ann https://a/x,https://b/y":                         "",
		"send --retry 5 -- ann --retry":                            "",
	} {
		args := strings.Fields(line)
		parsed, err := parserFor(args[0]).Parse(args)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if got := strings.Join(argumentWarnings(parsed), "\n"); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: the warning is %q, want %q", line, got, want)
		}
	}
}

func TestTheErrorForASurplusArgumentShowsTheRightForm(t *testing.T) {
	for line, want := range map[string]string{
		"send ann --attach a b c":          "--attach a --attach b",
		"send ann hi --attach=a b":         "--attach a --attach b",
		"send --attach a b c ann":          "recipient before --attach",
		"reply 1 two words":                "one number",
		"send ann bob hi":                  "one recipient",
		"read --relay https://a https://b": "--relay https://a --relay https://b",
		"setup --close ann bob":            "--close ann --close bob",
		"contact add Aunt May did:cid:may": "in quotes",

		"send ann --attach a --unknown": "",
		"send ann --attach":             "",
		"send":                          "",
		"unknown":                       "",
	} {
		_, err := newParser().Parse(strings.Fields(line))
		if got := rightForm(err); err == nil || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: the advice for %v is %q, want %q", line, err, got, want)
		}
	}
}

func TestAMissingOrWrongValueIsExplainedInPlainWords(t *testing.T) {
	for line, want := range map[string]string{
		"read --last":                      "--last: the value is missing",
		"identity new --relay":             "--relay: the value is missing",
		"send ann --retry":                 "--retry: the value is missing",
		"send ann --attach":                "--attach: the value is missing",
		"read --last --json":               `--last: the value is missing before --json; perhaps try --last="--json"?`,
		"read --last 99999999999999999999": "--last: 99999999999999999999 is out of range",
		"read --last some":                 `--last: want a whole number, not "some"`,
		"reply ann hi":                     `<number>: want a whole number, not "ann"`,
	} {
		_, err := newParser().Parse(strings.Fields(line))
		if err == nil {
			t.Fatalf("%s is accepted", line)
		}
		if got := (parseError{err}).Error(); got != want {
			t.Errorf("%s: the error is %q, want %q", line, got, want)
		}
	}
}
