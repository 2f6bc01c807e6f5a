package target

import (
	"encoding/hex"
	"iter"
	"net/url"
	"slices"
	"strings"
)

// separators are the characters at which some program or other begins a new parameter.
const separators = "&;?#"

// addQuery adds the sender's query to the target's. A sender must not choose what the owner
// chose, such as the name of the hook in ?hook={hook}, so the target's own parameters, which
// names has, are removed from the sender's query. The rest stays as it is, byte for byte: a
// parser would drop malformed parts.
func addQuery(target *url.URL, query string, names []string) {
	if target.RawQuery == "" {
		target.RawQuery = query
		return
	}
	query = removeParameters(query, names)
	if query != "" && query[0] != '&' {
		query = "&" + query
	}
	target.RawQuery += query
}

// removeParameters removes from a query the parameters that some program reads under one of
// names.
func removeParameters(query string, names []string) string {
	var kept strings.Builder
	for parameter := range parameters(query) {
		if words, isPlain := nameOf(parameter); isPlain && !belongsToAny(words, names) {
			kept.WriteString(parameter)
		}
	}
	return kept.String()
}

// parameterNames returns the names in the query of a target.
func parameterNames(query string) (names []string) {
	for parameter := range parameters(query) {
		if words, _ := nameOf(parameter); len(words) > 0 {
			names = append(names, strings.Join(words, "_"))
		}
	}
	return names
}

// parameters yields the parameters of a query, each with the separator in front of it.
func parameters(query string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for query != "" {
			end := strings.IndexAny(query[1:], separators) + 1
			if end == 0 {
				end = len(query)
			}
			if !yield(query[:end]) {
				return
			}
			query = query[end:]
		}
	}
}

// nameOf returns the words in the name of a parameter. isPlain is false if the decoded name
// has characters outside ASCII, or still a percent sign: programs disagree about
// such names.
func nameOf(parameter string) (words []string, isPlain bool) {
	name, _, _ := strings.Cut(strings.TrimLeft(parameter, separators), "=")
	name = unescape(name)
	return wordsOf(name), !strings.ContainsFunc(name, func(c rune) bool { return c < ' ' || c > '~' || c == '%' })
}

// unescape decodes a name like url.QueryUnescape, but leaves malformed escapes as they are.
func unescape(name string) string {
	parts := strings.Split(strings.ReplaceAll(name, "+", " "), "%")
	for i, part := range parts[1:] {
		if b, err := hex.DecodeString(part[:min(2, len(part))]); err == nil && len(b) == 1 {
			parts[i+1] = string(b) + part[2:]
		} else {
			parts[i+1] = "%" + part
		}
	}
	return strings.Join(parts, "")
}

// wordsOf splits a name into words in lower case: many programs ignore the case, and
// hook[a], hook.a and [hook]a can all be members of hook.
func wordsOf(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '_' && c != '-'
	})
}

func belongsToAny(words, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return belongsTo(words, name) })
}

// belongsTo reports whether the words of a parameter's name are name or begin with it. PHP
// reads my.hook as my_hook.
func belongsTo(words []string, name string) bool {
	start := ""
	for _, word := range words {
		start += word
		if len(start) >= len(name) {
			return start == name
		}
		start += "_"
	}
	return false
}
