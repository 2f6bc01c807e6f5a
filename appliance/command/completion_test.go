//go:build linux

package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

const (
	bashFile = "../../packaging/share/bash-completion/completions/holdmail"
	zshFile  = "../../packaging/share/zsh/site-functions/_holdmail"
	fishFile = "../../packaging/share/fish/vendor_completions.d/holdmail.fish"
)

func TestDocsCompletions(t *testing.T) {
	program := newParser().Model.Node
	compareGenerated(t, bashFile, bashCompletion(program))
	compareGenerated(t, zshFile, zshCompletion(program))
	compareGenerated(t, fishFile, fishCompletion(program))
}

const madeFromHelp = "# Made from the program's help. To update it: go test ./appliance/command -run TestDocs -update\n"

// bashCompletion returns a script that completes commands and flags. For all other words, bash
// completes names of files.
func bashCompletion(program *kong.Node) string {
	var names []string // of all commands but the program itself
	var words strings.Builder
	visit(program, func(c *kong.Node) {
		if c != program {
			names = append(names, `"`+c.FullPath()+`"`)
		}
		var all []string
		for _, child := range c.Children {
			all = append(all, child.Name)
		}
		for _, f := range c.Flags {
			all = append(all, "--"+f.Name)
		}
		fmt.Fprintf(&words, "\t%q) words=%q ;;\n", c.FullPath(), strings.Join(all, " "))
	})
	return madeFromHelp + `# shellcheck shell=bash

_holdmail() {
	local current=${COMP_WORDS[COMP_CWORD]} command=holdmail word words
	for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
		case "$command $word" in
		` + strings.Join(names, " | \\\n\t\t\t") + `) command+=" $word" ;;
		esac
	done
	case $command in
` + words.String() + `	esac
	[[ $current == -* ]] || words=${words%%--*}
	mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
}

complete -o default -F _holdmail holdmail
`
}

// zshCompletion returns a function that also shows what commands and flags do.
func zshCompletion(program *kong.Node) string {
	var commands, arguments strings.Builder
	visit(program, func(c *kong.Node) {
		if len(c.Children) > 0 {
			fmt.Fprintf(&commands, "\t(%s) commands=(\n", quote(c.FullPath()))
			for _, child := range c.Children {
				fmt.Fprintf(&commands, "\t\t%s\n", quote(child.Name+":"+summary(child.Help)))
			}
			commands.WriteString("\t) ;;\n")
			return
		}
		fmt.Fprintf(&arguments, "(%s) _arguments", quote(c.FullPath()))
		for _, f := range c.Flags {
			text := "[" + strings.NewReplacer("[", `\[`, "]", `\]`).Replace(summary(f.Help)) + "]"
			if takesFile(f.Value) {
				text = "=" + text + ":file:_files"
			} else if !f.IsBool() {
				text = "=" + text + ":value: "
			}
			fmt.Fprintf(&arguments, " \\\n\t%s", quote("*--"+f.Name+text))
		}
		for _, p := range c.Positional {
			fmt.Fprintf(&arguments, " \\\n\t'*:%s:_files'", p.Name)
		}
		arguments.WriteString(" ;;\n")
	})
	return "#compdef holdmail\n" + madeFromHelp + `
local command=holdmail
local -a commands
while true; do
	commands=()
	case $command in
` + commands.String() + `	esac
	(( $#commands )) || break
	if (( CURRENT == 2 )); then
		_describe command commands
		return
	fi
	shift words
	(( CURRENT-- ))
	command+=" $words[1]"
done

case $command in
` + arguments.String() + `esac
`
}

// fishCompletion returns commands that describe the program to fish.
func fishCompletion(program *kong.Node) string {
	var b strings.Builder
	visit(program, func(c *kong.Node) {
		path := strings.TrimPrefix(c.FullPath(), "holdmail")
		for _, child := range c.Children {
			fmt.Fprintf(&b, "complete -c holdmail -n '__holdmail_is%s' -a %s -d %s\n", path, child.Name, quote(summary(child.Help)))
		}
		if len(c.Children) > 0 {
			return
		}
		for _, f := range flagsOf(c) {
			value := " -x"
			if f.IsBool() {
				value = ""
			} else if takesFile(f.Value) {
				value = " -r -F"
			}
			fmt.Fprintf(&b, "complete -c holdmail -n '__holdmail_has%s' -l %s%s -d %s\n", path, f.Name, value, quote(summary(f.Help)))
		}
		for _, p := range c.Positional {
			if takesFile(p) {
				fmt.Fprintf(&b, "complete -c holdmail -n '__holdmail_has%s' -F\n", path)
			}
		}
	})
	return madeFromHelp + `
# The words before the cursor are exactly these.
function __holdmail_is
	set -l words (commandline -opc)[2..]
	test "$words" = "$argv"
end

# The words before the cursor begin with these.
function __holdmail_has
	set -l words (commandline -opc)[2..]
	test "$words[1..$(count $argv)]" = "$argv"
end

complete -c holdmail -f
complete -c holdmail -l help -d 'Show help'
` + b.String()
}

// visit calls f for a command and all below it.
func visit(command *kong.Node, f func(*kong.Node)) {
	f(command)
	for _, child := range command.Children {
		visit(child, f)
	}
}

// takesFile reports whether the value of a flag or an argument is the name of a file.
func takesFile(v *kong.Value) bool {
	return v.Flag == nil && v.Name == "file" || v.Flag != nil && (v.Flag.PlaceHolder == "FILE" || v.Flag.PlaceHolder == "FOLDER")
}

// summary returns the first part of a help text, which fits on a line.
func summary(help string) string {
	for _, end := range []string{"; ", ". ", ": ", " ("} {
		help, _, _ = strings.Cut(help, end)
	}
	return strings.TrimSuffix(help, ".")
}

// quote quotes text for all three shells. Fish knows no other way to write a quote in quotes.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
