package hookcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/home/service"
	"github.com/holdmail/holdmail/appliance/internal/hooks/runnable"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/appliance/webhook/pull/program"
)

// warnOfOptions prints a warning for each likely mistake in the options of a hook.
func warnOfOptions(h pull.Hook, targets []string) {
	scripts := scriptsAmong(targets)
	warnOfScripts(h, scripts)
	if len(targets) > 0 && len(scripts) == 0 && (h.Dir != "" || len(h.Env) > 0) {
		cli.Warn("--dir and --env have no effect on a web server; they are for a script")
	}
	for _, variable := range h.Env {
		switch name, _, _ := strings.Cut(variable, "="); {
		case shellSyntax().MatchString(variable):
			cli.Warn("--env %s: no shell reads the value, so $ and ~ stay as they are", name)
		case oddField().MatchString(strings.ReplaceAll(variable, "{{", "")):
			cli.Warn("--env %s: braces name one field, such as {commits.0.id}; write {{ for a brace", name)
		}
	}
	if filter := wideFilter(h); h.Order == "latest" && filter != "" {
		cli.Warn("%s lets several kinds of event pass, and --order latest runs only the newest of them all, "+
			"so a release may take the place of a push; if each kind must run, create a hook for each", filter)
	}
	for _, doubt := range doubtsOfFilter(h) {
		cli.Warn("%s", doubt)
	}
}

var (
	// shellSyntax matches a variable in which a shell would replace something.
	shellSyntax = lazy.Regexp(`\$[A-Z{]|[=:]~/`)
	// oddField matches braces that are meant as a pattern or as JSON.
	oddField = lazy.Regexp(`\{[^}]*[*"]`)
	// regexpSyntax matches a pattern that is meant as a regular expression.
	regexpSyntax = lazy.Regexp(`^\^|\$$|(^|/|/v)\.[*+]|\\[dw[]|\(.*\|.*\)`)
)

// withoutEscapes removes the escaped separators from a condition.
func withoutEscapes(condition string) string {
	return strings.NewReplacer(`\\`, "_", `\,`, "_", `\=`, "_").Replace(condition)
}

// pushType matches the types that forges give to a push.
var pushType = lazy.Regexp(`(?i)^(push|repo:(push|refs_changed))\b`)

// doubtsOfFilter returns a text for each part of a filter that is valid, but seldom what the owner means.
func doubtsOfFilter(h pull.Hook) (doubts []string) {
	sender := senderOf(h)
	if h.Order == "latest" && len(h.On)+len(h.If)+len(h.Match) == 0 && sender.HasBranches {
		doubts = append(doubts, "with --order latest and no filter, an event of any type or branch takes the place of those that wait; choose the events that count with --on and --if")
	}
	if h.Order == "latest" && len(h.If)+len(h.Match) == 0 && slices.ContainsFunc(h.On, pushType().MatchString) {
		doubts = append(doubts, "with --order latest, a push to any branch takes the place of those that wait; name your branch with --if, such as --if ref=refs/heads/main")
	}
	if types := strings.Join(h.On, ","); strings.Contains(types, " ") && !sender.HasSpacesInTypes {
		doubts = append(doubts, fmt.Sprintf("--on %q has a type with a space; separate several types with commas", types))
	}
	return slices.Concat(doubts, doubtsOfConditions("--if", h.If), doubtsOfConditions("--match", h.Match), doubtsOfConditions("--unless", h.Unless))
}

func doubtsOfConditions(flag string, conditions []string) (doubts []string) {
	seen := map[string]bool{}
	for _, condition := range conditions {
		field, values, _ := strings.Cut(withoutEscapes(condition), "=")
		doubt := ""
		switch {
		case seen[field] && (flag == "--if" || flag == "--match" && !strings.Contains(field, "*") && !strings.HasPrefix(values, "*")):
			doubt = "names a field again, and all " + flag + " must hold; to allow one of several values, write them with commas"
		case flag == "--if" && (strings.Contains(field, "*") || strings.Contains(values+",", "*,")):
			doubt = "wants the character *; for a pattern, use --match"
		case flag != "--if" && regexpSyntax().MatchString(values):
			doubt = "looks like a regular expression; in a pattern, * is any text, and the rest must match as it is written"
		case strings.HasPrefix(values, "="):
			doubt = "wants a value that begins with =; write one equals sign"
		case strings.Contains(values[strings.Index(values+",", ","):], "="):
			doubt = "has values of one field only; for another field, repeat " + flag
		case strings.HasPrefix(values, " ") || strings.Contains(values, ", "):
			doubt = `wants a value that begins with a space; write a comma within a value as \,`
		}
		seen[field] = true
		if doubt != "" {
			doubts = append(doubts, fmt.Sprintf("%s %q %s", flag, condition, doubt))
		}
	}
	return doubts
}

// wideFilter returns the flag of a filter that has several values, or "".
func wideFilter(h pull.Hook) string {
	if types := strings.Join(h.On, ","); strings.ContainsAny(types, ",*") {
		return "--on " + types
	}
	hasSeveral := func(condition string) bool {
		field, values, _ := strings.Cut(withoutEscapes(condition), "=")
		return strings.Contains(values, ",") && !strings.Contains(field, "*") // several folders may make one thing
	}
	if i := slices.IndexFunc(h.If, hasSeveral); i >= 0 {
		return "--if " + h.If[i]
	}
	if i := slices.IndexFunc(h.Match, hasSeveral); i >= 0 {
		return "--match " + h.Match[i]
	}
	return ""
}

// warnOfScripts prints what the owner must know about the scripts of a hook, each text once.
func warnOfScripts(h pull.Hook, scripts []*program.Exec) {
	said := map[string]bool{"": true}
	for _, script := range scripts {
		path := script.String()
		if err := script.CheckStart(h); err != nil {
			cli.Warn("events will wait, because the program cannot run: %v", err)
		}
		for _, used := range append(unlessEmpty(h.Dir), path) {
			if doubt, advice := service.DoubtAccess(used); doubt != "" {
				cli.Warn("%s: %s", doubt, advice)
			}
		}
		for caveat := range strings.SplitSeq(caveatsOf(path), "\n") {
			if !said[caveat] {
				said[caveat] = true
				cli.Warn("%s", caveat)
			}
		}
	}
}

// caveatsOf returns what the owner must know about the program at path although it can start, with a line for each thing,
// or "". Examples are that a batch file gets only the body, and that cmd cannot read its encoding.
func caveatsOf(path string) string {
	caveat := runnable.Caveat(path)
	if m := runnable.FindMisreading(path); m != nil {
		return strings.TrimSpace(m.Cause + "; " + m.Do + "\n" + caveat)
	}
	return caveat
}
