package config

import (
	"fmt"
	"math"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/did"
	"github.com/holdmail/holdmail/appliance/internal/lazy"
	"github.com/holdmail/holdmail/appliance/internal/spelling"
)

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
