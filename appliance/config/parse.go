package config

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/base/spelling"
	"github.com/holdmail/holdmail/appliance/webhook/seal"
)

// parser reads the text of a setting. The functions that return one take the field of Config
// that the value goes to.
type parser struct {
	want string                 // the valid texts, worded as the end of "want ..."
	set  func(text string) bool // set fills the field, and reports whether text is valid
	// check may be nil. For a text that set refuses, it returns the cause if it knows one. For a text that set
	// accepts, it returns an error if the text is probably a typo.
	check func(text string) error
	// warn may be nil. It returns a warning about a valid text that is easily misunderstood, or "". No command refuses that text.
	warn func(text string) string
}

// oneOf accepts one of the words, which are in lower case.
func oneOf(field *string, words ...string) parser {
	last := len(words) - 1
	return parser{want: strings.Join(words[:last], ", ") + " or " + words[last], set: func(text string) bool {
		*field = spelling.Word(text)
		if spelling.IsOff(text) {
			*field = "off"
		}
		return slices.Contains(words, *field)
	}}
}

// onOff accepts a switch.
func onOff(field *bool) parser {
	return parser{want: "on or off", set: func(text string) bool {
		on, err := spelling.Switch(text)
		*field = on
		return err == nil
	}}
}

// offOn accepts a switch that sets its field when it is off.
func offOn(field *bool) parser {
	return parser{want: "on or off", set: func(text string) bool {
		on, err := spelling.Switch(text)
		*field = !on && err == nil
		return err == nil
	}}
}

// yes accepts a switch that gives a consent.
func yes(field *bool) parser {
	return parser{want: "yes or no", set: onOff(field).set}
}

// level accepts the name of a log level.
func level(field *slog.Level) parser {
	levels := map[string]slog.Level{
		"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "warning": slog.LevelWarn, "error": slog.LevelError,
	}
	return parser{want: "debug, info, warn or error", set: func(text string) (ok bool) {
		*field, ok = levels[spelling.Word(text)]
		return ok
	}}
}

// maxComputers limits the memory and the disk space that the home computers take together, since each has limits of
// its own.
const maxComputers = 16

// setupCodes accepts the setup codes of home computers.
func setupCodes(field *[]seal.Setup) parser {
	return parser{want: "a setup code as holdmail pair prints it or Conch shows it, or several with spaces or commas between them", set: func(text string) bool {
		setups, err := parseSetups(text)
		*field = setups
		return err == nil
	}, check: func(text string) error {
		_, err := parseSetups(text)
		return err
	}}
}

// parseSetups returns an error that says which code is wrong.
func parseSetups(text string) ([]seal.Setup, error) {
	setups, err := seal.ParseSetups(text)
	switch {
	case err != nil:
		return nil, err
	case len(setups) == 0:
		return nil, errors.New("it is empty")
	case len(setups) > maxComputers:
		return nil, fmt.Errorf("a relay can have %d home computers, not %d", maxComputers, len(setups))
	}
	return setups, nil
}

// CheckEntered returns an error unless value is right for the setting with the variable name. Use it for a value that a
// person enters now. It also refuses what Load accepts for the sake of stored settings, such as a mistyped DID or URL.
// An empty value is right, because it counts as unset. CheckEntered does not look for conflicts between settings.
func CheckEntered(name, value string) error {
	for _, s := range settings(new(Config)) {
		switch {
		case s.env != name:
		case value == "":
			return nil
		case !s.set(value):
			return s.refusal(value)
		default:
			return s.doubt(value)
		}
	}
	return errors.New(name + " is not a setting of this version")
}

// refusal returns the error for a text that set has refused.
func (s setting) refusal(text string) error {
	err := fmt.Errorf("%s is %q: want %s", s, s.shown(text), s.want)
	if cause := s.cause(text); cause != nil {
		return fmt.Errorf("%w; %w", err, cause)
	}
	return err
}

// warnings returns what there is to say about a given text that set has just accepted. The doubts about a line of a file
// are reported with that file.
func (s setting) warnings(text string, inFile bool) (all []string) {
	if doubt := s.storedDoubt(text); doubt != "" && !inFile {
		all = append(all, doubt)
	}
	if s.warn != nil {
		if warning := s.warn(text); warning != "" {
			all = append(all, fmt.Sprintf("%s is %q, %s", s, text, warning))
		}
	}
	return all
}

// doubt returns an error if a text that set has accepted is probably a typo.
func (s setting) doubt(text string) error {
	if cause := s.cause(text); cause != nil {
		return fmt.Errorf("%s is %.200q: %w", s, s.shown(text), cause)
	}
	return nil
}

// storedDoubt returns the doubt about a text with which the relay starts all the same, or "".
func (s setting) storedDoubt(text string) string {
	doubt := s.doubt(text)
	switch {
	case doubt == nil:
		return ""
	case errors.Is(doubt, spelling.ErrMonths):
		return doubt.Error() + "; until then it counts as months"
	}
	return doubt.Error()
}

func (p parser) cause(text string) error {
	if p.check == nil {
		return nil
	}
	return p.check(text)
}

// number accepts a whole number from min to max. T can hold both.
func number[T int | int64 | uint16](field *T, min, max int64) parser {
	return parser{
		want: fmt.Sprintf("a whole number from %d to %d", min, max),
		set: func(text string) bool {
			n, ok := parseDigits(strings.TrimSpace(text))
			*field = T(n)
			return ok && min <= n && n <= max
		},
		check: spelling.CheckSeparators,
	}
}

// parseDigits parses a decimal number without a sign or spaces.
func parseDigits(text string) (n int64, ok bool) {
	if strings.Trim(text, "0123456789") != "" {
		return 0, false
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil
}

// duration accepts a whole number of units above 0, up to max, which is whole days. A number alone counts in that unit.
func duration(field *time.Duration, unit, max time.Duration) parser {
	return amount(
		fmt.Sprintf("a duration above 0 and up to %dd, such as 12h or a number of %s", max/spelling.Day, spelling.UnitName(unit)),
		func(text string) (int64, error) { return spelling.Whole(text, unit) },
		func(n int64) bool {
			*field = time.Duration(n) * unit
			return 0 < *field && *field <= max
		})
}

// lifetime is like duration, for the time after which messages are deleted. An m that may mean months counts as months.
func lifetime(field *time.Duration, unit time.Duration) parser {
	plain := duration(field, unit, century)
	return parser{
		want: plain.want,
		set: func(text string) bool {
			text, _ = spelling.UnambiguousAge(text) // check reports it
			return plain.set(text)
		},
		check: func(text string) error {
			_, err := spelling.UnambiguousAge(text)
			return cmp.Or(err, plain.check(text))
		},
		warn: func(text string) string {
			// A setting in milliseconds has the unit in its name.
			if n, bare := parseDigits(strings.TrimSpace(text)); bare && unit == time.Second && *field < time.Hour {
				return fmt.Sprintf("so messages are deleted after %d seconds: write days as in 30d or 365d; if you mean it, write %[1]ds", n)
			}
			return ""
		},
	}
}

// size accepts a size from min to max bytes.
func size(field *int64, min, max int64) parser {
	return amount(
		fmt.Sprintf("a size from %s to %s, such as 64mb or a number of bytes", sizeText(min), sizeText(max)),
		spelling.Size,
		func(n int64) bool {
			*field = n
			return min <= n && n <= max
		})
}

// amount accepts the texts that parse accepts, if keep accepts their value.
func amount(want string, parse func(text string) (int64, error), keep func(n int64) bool) parser {
	return parser{
		want: want,
		set: func(text string) bool {
			n, err := parse(text)
			return err == nil && keep(n)
		},
		check: func(text string) error {
			if _, err := parse(text); err != nil {
				return err
			}
			return spelling.CheckSeparators(text)
		},
	}
}

// sizeText returns a size in the largest unit that divides it.
func sizeText(bytes int64) string {
	units := []string{"", "kb", "mb", "gb", "tb"}
	for len(units) > 1 && bytes > 0 && bytes%1024 == 0 {
		bytes, units = bytes/1024, units[1:]
	}
	return fmt.Sprint(bytes, units[0])
}

// replicas accepts a value of Config.Replicas.
func replicas(field *int) parser {
	count := number(field, 1, 10_000)
	return parser{want: "auto, off, or " + count.want, set: func(text string) bool {
		switch {
		case spelling.Word(text) == "auto":
			*field = 0
		case spelling.IsOff(text):
			*field = -1
		default:
			return count.set(text)
		}
		return true
	}}
}

var domainPattern = lazy.Regexp(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`)

// list accepts items that are separated by commas. Spaces around an item do not count.
func list[T any](field *[]T, want string, parse func(item string) (T, bool)) parser {
	return parser{want: want, set: func(text string) bool {
		var all []T
		for item := range strings.SplitSeq(text, ",") {
			value, ok := parse(strings.TrimSpace(item))
			if !ok {
				return false
			}
			all = append(all, value)
		}
		*field = all
		return true
	}}
}

// someOf accepts a list of words in any order, each at most once.
func someOf(field *[]string, words ...string) parser {
	p := list(field, "some of "+strings.Join(words, ",")+", each once", func(item string) (string, bool) {
		return spelling.Word(item), slices.Contains(words, spelling.Word(item))
	})
	return parser{want: p.want, set: func(text string) bool {
		return p.set(text) && !hasDuplicates(*field)
	}}
}

func hasDuplicates(words []string) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(words)))) < len(words)
}

// ports accepts a list of port numbers.
func ports(field *[]uint16) parser {
	return list(field, "ports such as 443,8443", func(item string) (uint16, bool) {
		n, ok := parseDigits(item)
		return uint16(n), ok && 1 <= n && n <= math.MaxUint16
	})
}

// domains accepts a list of domain names, and changes them to lower case.
func domains(field *[]string) parser {
	return list(field, "a host name such as mail.example.org, or several with commas between them", func(item string) (string, bool) {
		name := strings.ToLower(item)
		return name, len(name) <= 253 && domainPattern().MatchString(name)
	})
}

// mailboxes accepts open for all mailboxes, a list of DIDs, or the path of a file with such a list.
func mailboxes(field *Mailboxes) parser {
	listed := list(&field.Owners, "DIDs", func(item string) (did.ID, bool) {
		id, err := did.Parse(item)
		return id, err == nil
	})
	return parser{want: "open, DIDs with commas between them, or the absolute path of a file", set: func(text string) bool {
		*field = Mailboxes{}
		switch {
		case spelling.Word(text) == "open":
			return true
		case filepath.IsAbs(text):
			return setPath(&field.File, text)
		}
		return listed.set(text)
	}, check: checkOwners}
}

// checkOwners returns an error if a DID in a list with commas is mistyped.
func checkOwners(text string) error {
	for i, item := range strings.Split(text, ",") {
		if id, err := did.Parse(strings.TrimSpace(item)); err == nil {
			if err := id.CheckForm(); err != nil {
				return fmt.Errorf("owner %d: %w", i+1, err)
			}
		}
	}
	return nil
}

// prefixes accepts a list of IP addresses and CIDR prefixes.
func prefixes(field *[]netip.Prefix) parser {
	return list(field, "addresses or CIDR prefixes such as 10.0.0.1,fd00::/8", parsePrefix)
}

// privateNetworks accepts off for no address, on for all addresses, or a list of prefixes. Earlier
// versions knew only on and off.
func privateNetworks(field *[]netip.Prefix) parser {
	listed := prefixes(field)
	return parser{want: "off, on for all of them, or prefixes such as 192.168.1.0/24,fd00::/8", set: func(text string) bool {
		switch on, _ := spelling.Switch(text); {
		case spelling.IsOff(text):
			*field = nil
			return true
		case on:
			text = "0.0.0.0/0,::/0"
		}
		return listed.set(text)
	}}
}

// parsePrefix parses a CIDR prefix, or an address as a prefix that contains only itself. It
// refuses IPv4-mapped prefixes and zones, because no client's address would match them.
func parsePrefix(text string) (netip.Prefix, bool) {
	p, err := netip.ParsePrefix(text)
	if err != nil {
		a, err := netip.ParseAddr(text)
		if err != nil || a.Zone() != "" {
			return netip.Prefix{}, false
		}
		p = netip.PrefixFrom(a, a.BitLen())
	}
	return p.Masked(), !p.Addr().Is4In6()
}
