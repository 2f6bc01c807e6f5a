//go:build linux

package command

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/holdmail/holdmail/appliance/internal/cli"
)

var update = flag.Bool("update", false, "write the manual page and the completions to packaging/share")

const manualFile = "../../packaging/share/man/man1/holdmail.1"

func TestDocsManual(t *testing.T) {
	compareGenerated(t, manualFile, manual(newParser().Model.Node))
}

// compareGenerated fails if the file differs from what the program's tables say. With -update it
// writes the file.
func compareGenerated(t *testing.T, file, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s differs from the program's help (%v). To update it, run\n\tgo test ./appliance/command -run TestDocs -update", file, err)
	}
}

const manualEnd = `.SH EXIT STATUS
.TP
.B 0
Success. An empty mailbox is a success.
.TP
.B %d
A call to a relay failed, and may succeed later.
.TP
.B %d
A setting of the relay is wrong, or its database is damaged. The error says what to do.
.TP
.B %d
Any other error.
.SH FILES
.TP
.I /etc/holdmail/holdmail.env
Settings of the service, as lines of the form VARIABLE=value.
.TP
.I /var/lib/holdmail
Mail and certificates of the service.
.TP
.I \(ti/.config/holdmail
Identities and, on a home computer, the key and the hooks for webhooks.
.SH SEE ALSO
.UR https://github.com/holdmail/holdmail/tree/main/docs
The documentation
.UE
`

// manual returns the manual page in the format of man(7).
func manual(program *kong.Node) string {
	var b strings.Builder
	fmt.Fprintf(&b, `.\" Made from the program's help. To update it: go test ./appliance/command -run TestDocs -update
.TH HOLDMAIL 1 "" holdmail "User Commands"
.SH NAME
holdmail \- relay for encrypted mail and webhooks, and its client
.SH SYNOPSIS
.B holdmail
.I command
.RI [ flags ]
.SH DESCRIPTION
%s
.B holdmail
.I command
.B \-\-help
prints the help of a command.
.SH COMMANDS
`, roff(program.Help))
	var settings *kong.Node // serve, whose flags are the settings
	for _, c := range program.Leaves(true) {
		fmt.Fprintf(&b, ".SS %s\n%s\n", roff(c.Summary()), roff(c.Help))
		for _, p := range c.Positional {
			fmt.Fprintf(&b, ".TP\n.I %s\n%s\n", roff(p.Summary()), roff(p.Help))
		}
		if c.Name == "serve" {
			settings = c
			b.WriteString("The flags are in the section SETTINGS.\n")
		} else {
			manualFlags(&b, c)
		}
	}
	b.WriteString(".SH SETTINGS\nThe relay can be set up with variables and with flags of\n.BR \"holdmail serve\" .\nThe variable is in parentheses. A flag overrides it.\n")
	manualFlags(&b, settings)
	fmt.Fprintf(&b, manualEnd, cli.ExitLater, cli.ExitRefused, cli.ExitFailed)
	return b.String()
}

// manualFlags writes the flags of a command, below the headings of their groups.
func manualFlags(b *strings.Builder, command *kong.Node) {
	group := ""
	for _, f := range flagsOf(command) {
		if f.Group != nil && f.Group.Title != group {
			group = f.Group.Title
			fmt.Fprintf(b, ".SS %s\n%s\n", roff(strings.TrimSuffix(group, ":")), roff(f.Group.Description))
		}
		fmt.Fprintf(b, ".TP\n.B %s\n%s\n", roff(f.Summary()), roff(kong.DefaultHelpValueFormatter(f.Value)))
	}
}

// roff escapes text so that man shows it as it is, and a reader can copy it to a shell.
func roff(text string) string {
	return strings.NewReplacer(`\`, `\e`, "-", `\-`, "~", `\(ti`, "^", `\(ha`, "'", `\(aq`, "`", `\(ga`, `"`, `\(dq`).Replace(text)
}

// flagsOf returns the flags of a command without --help, which all commands have.
func flagsOf(command *kong.Node) []*kong.Flag {
	var flags []*kong.Flag
	for _, f := range command.Flags {
		if f.Name != "help" {
			flags = append(flags, f)
		}
	}
	return flags
}

// A value in pull.env is resolved as a path if the placeholder of its flag is FILE or FOLDER.
func TestTheFlagsForAVariableOfPullSayWhetherItIsAPath(t *testing.T) {
	first := map[string]string{}
	var check func(command *kong.Node)
	check = func(command *kong.Node) {
		for _, f := range command.Flags {
			if len(f.Envs) == 0 || !strings.HasPrefix(f.Envs[0], "HOLDMAIL_PULL_") || f.Target.Kind() != reflect.String {
				continue
			}
			name := f.Envs[0]
			first[name] = cmp.Or(first[name], f.PlaceHolder)
			if !slices.Contains([]string{"FILE", "FOLDER", "URL", "HOST:PORT", "NAME"}, f.PlaceHolder) {
				t.Errorf("%s of %s has the placeholder %q; want FILE or FOLDER for a path, and otherwise URL, HOST:PORT or NAME", name, command.Path(), f.PlaceHolder)
			} else if f.PlaceHolder != first[name] {
				t.Errorf("%s of %s has the placeholder %s, want %s as in other commands", name, command.Path(), f.PlaceHolder, first[name])
			}
		}
		for _, child := range command.Children {
			check(child)
		}
	}
	check(newParser().Model.Node)
	if got := first["HOLDMAIL_PULL_STATE"]; got != "FOLDER" {
		t.Errorf("HOLDMAIL_PULL_STATE has the placeholder %q, want FOLDER", got)
	}
}
