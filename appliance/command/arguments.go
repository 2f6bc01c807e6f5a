package command

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/wallet/sendcmd"
)

// readLine is sendcmd.ReadLine for send and reply. It returns the line of another command as it is.
func readLine(parser *kong.Kong, args []string) (sendcmd.Line, error) {
	if args[0] != "send" && args[0] != "reply" {
		return sendcmd.Line{Words: args}, nil
	}
	commands := parser.Model.Children
	command := commands[slices.IndexFunc(commands, func(c *kong.Node) bool { return c.Name == args[0] })]
	return sendcmd.ReadLine(args, func(flag string) bool {
		return slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return "--"+f.Name == flag && !f.IsBool() })
	})
}

// argumentWarnings returns a warning for each argument that a valid command line drops, or takes for something else
// than the person may think.
func argumentWarnings(line *kong.Context) (warnings []string) {
	given := map[*kong.Flag][]string{}
	var flags []*kong.Flag
	for i, part := range line.Path {
		if i > 0 && slices.ContainsFunc(wordsOf(line, i), isURLList) {
			warnings = append(warnings, urlListWarning(part)...)
		}
		if part.Flag == nil || part.Flag.IsCumulative() {
			continue
		}
		if given[part.Flag] == nil {
			flags = append(flags, part.Flag)
		}
		given[part.Flag] = append(given[part.Flag], valueOf(line, i))
		if word, ok := switchWordAfter(line, i); ok {
			warnings = append(warnings, fmt.Sprintf("%[1]q is taken as the argument %[2]s, and --%[3]s is on; to give the flag that value, write --%[3]s=%[1]s",
				word, line.Path[i+1].Positional.ShortSummary(), part.Flag.Name))
		}
	}
	for _, flag := range flags {
		if values := slices.Compact(given[flag]); len(values) > 1 {
			warnings = append(warnings, repeatedFlag(line.Selected().Path(), flag, values))
		}
	}
	return warnings
}

// wordsOf returns the words that the part with index i has taken from the command line.
func wordsOf(line *kong.Context, i int) []string {
	end := func(part *kong.Path) int { return max(0, len(line.Args)-len(part.Remainder())) }
	return line.Args[min(end(line.Path[i-1]), end(line.Path[i])):end(line.Path[i])]
}

// valueOf returns the value of the flag with index i as it was typed. It is "" for a switch without a value.
func valueOf(line *kong.Context, i int) string {
	words := wordsOf(line, i)
	if len(words) > 1 {
		return words[len(words)-1]
	}
	_, value, _ := strings.Cut(strings.Join(words, ""), "=")
	return value
}

// switchWordAfter returns the argument after the flag with index i, if it reads as the value of that switch. The words
// yes and no are left out, because they are ordinary texts.
func switchWordAfter(line *kong.Context, i int) (string, bool) {
	if !line.Path[i].Flag.IsBool() || valueOf(line, i) != "" || i+1 == len(line.Path) || line.Path[i+1].Positional == nil {
		return "", false
	}
	word := line.Path[i].Remainder()[0]
	return word, slices.Contains([]string{"true", "false", "on", "off"}, strings.ToLower(word))
}

// isURLList reports whether a word has a comma before a second URL. A query may have one for its own reasons.
func isURLList(word string) bool {
	word, _, _ = strings.Cut(word, "?")
	return strings.Contains(word, ",http://") || strings.Contains(word, ",https://")
}

// urlListWarning returns a warning if a part that was given a list with commas takes that list for one URL.
func urlListWarning(part *kong.Path) []string {
	const effect = " has several URLs with commas between them, which are taken as one URL; "
	switch flag, argument := part.Flag, part.Positional; {
	case flag != nil && flag.PlaceHolder == "URL" && flag.IsCumulative():
		return []string{"--" + flag.Name + effect + "repeat the flag for each"}
	case flag != nil && flag.PlaceHolder == "URL":
		return []string{"--" + flag.Name + effect + "give only one"}
	case argument != nil && argument.Name == "url" && argument.IsCumulative():
		return []string{"the argument <url>" + effect + "put spaces between them"}
	case argument != nil && slices.Contains([]string{"url", "relay", "endpoint"}, argument.Name):
		return []string{"the argument <" + argument.Name + ">" + effect + "give only one"}
	}
	return nil
}

// repeatedFlag returns the warning for a flag that takes one value, and was given several.
func repeatedFlag(command string, flag *kong.Flag, values []string) string {
	effect := "only the last one counts"
	if last := len(values) - 1; mayPrint(flag, values) {
		effect = fmt.Sprintf("%s replaces %s", values[last], strings.Join(values[:last], " and "))
	}
	advice := "give it once"
	switch {
	case command == "serve":
		advice += ", and put commas between the items of a list"
	case command == "identity new" && flag.Name == "relay":
		advice += `; "holdmail policy copy-to URL" gives a second relay copies of your mail`
	case command == "pull" && flag.Name == "to":
		advice += `; "holdmail hook new NAME --to URL --to URL" gives a hook several targets`
	case command == "policy refuse" && flag.Name == "tag":
		advice = "run the command once for each tag"
	}
	return fmt.Sprintf("--%s takes one value, and was given several: %s; %s", flag.Name, effect, advice)
}

// mayPrint reports whether the values of a flag are known to be no secrets. Standard error may be a log.
func mayPrint(flag *kong.Flag, values []string) bool {
	isPlain := slices.Contains([]string{"FILE", "FOLDER", "TAG"}, flag.PlaceHolder) || flag.Name == "relay" || flag.Name == "via"
	return isPlain && !slices.ContainsFunc(values, func(value string) bool { return value == "" || strings.ContainsAny(value, "@?") })
}

// rightForm returns advice that begins with a semicolon if a command line was rejected for a surplus argument, or else "".
func rightForm(err error) string {
	rejected, ok := errors.AsType[*kong.ParseError](err)
	if !ok || rejected.Context.Error == nil || rejected.Context.Selected() == nil || errors.Is(err, cli.ErrEncoding) {
		return ""
	}
	line := rejected.Context
	i := len(line.Path) - 1
	if rest := line.Path[i].Remainder(); len(rest) == 0 || strings.HasPrefix(rest[0], "-") {
		return ""
	}
	for line.Path[i].Positional != nil {
		i--
	}
	var advice string
	if flag := line.Path[i].Flag; flag != nil && flag.IsCumulative() {
		advice = fmt.Sprintf("; for more than one %s, repeat the flag: --%[2]s %[3]s --%[2]s %[4]s", cmp.Or(flag.PlaceHolder, "value"), flag.Name,
			terminal.ShellWord(valueOf(line, i)), terminal.ShellWord(line.Path[i].Remainder()[0]))
	}
	switch line.Selected().Path() {
	case "send":
		if advice != "" {
			advice += "; put the recipient before --attach"
		}
		advice += "; give one recipient, and put a name or a text with spaces in quotes"
	case "reply":
		advice += "; give one number, which holdmail read prints above the message, and put a text with spaces in quotes"
	case "contact add", "contact remove":
		advice += "; give one contact, and put a name with spaces or a wrapped DID in quotes"
	}
	return advice
}

// parseError is an error of kong. Its text has plain words in place of the terms of kong's scanner.
type parseError struct{ err error }

var (
	missingValue = lazy.Regexp(`expected [a-z ]+ value but got "EOL" \(<EOL>\)|missing value, expecting "<arg>[^"]*"`)
	flagAsValue  = lazy.Regexp(`expected [a-z ]+ value but got "(-[^"]*)" \((long|short) flag\)`)
	outOfRange   = lazy.Regexp(`expected a valid \d+ bit u?int but got "(-?[1-9]\d*)"`)
	noInteger    = lazy.Regexp(`expected a valid \d+ bit u?int but got`)
)

func (e parseError) Error() string {
	text := missingValue().ReplaceAllString(e.err.Error(), "the value is missing")
	text = flagAsValue().ReplaceAllString(text, "the value is missing before $1")
	text = outOfRange().ReplaceAllString(text, "$1 is out of range")
	return noInteger().ReplaceAllString(text, "want a whole number, not")
}

func (e parseError) Unwrap() error { return e.err }
