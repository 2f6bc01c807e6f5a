package guide

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/cli"
)

// ask repeats a question until check accepts the answer. The answer is "" for Enter alone, which is not checked.
func (d *dialogue) ask(ctx context.Context, question string, check func(answer string) error) (string, error) {
	for {
		fmt.Fprint(d.out, terminal.Text(question), " ")
		answer, err := d.readLine(ctx)
		switch {
		case err != nil:
			d.say("")
			return "", errLeft
		case answer == "":
			return "", nil
		case strings.ContainsFunc(answer, unicode.IsControl) || !utf8.ValidString(answer):
			err = errors.New("the answer contains a control character, such as an arrow key")
		case strings.HasPrefix(answer, "-"): // a command would take it for a flag
			err = errors.New("an answer cannot begin with a hyphen")
		default:
			err = check(answer)
		}
		if err == nil {
			return answer, nil
		}
		d.say("  %v", err)
	}
}

// confirm asks for yes or no. It returns usual for Enter alone, and false with an error.
func (d *dialogue) confirm(ctx context.Context, question string, usual bool) (bool, error) {
	choices := " [y/N]"
	if usual {
		choices = " [Y/n]"
	}
	yes := usual
	_, err := d.ask(ctx, question+choices, func(answer string) error {
		switch strings.ToLower(answer) {
		case "y", "yes":
			yes = true
		case "n", "no":
			yes = false
		default:
			return errors.New("answer y or n")
		}
		return nil
	})
	return yes && err == nil, err
}

// doubt is the reason why Enter declines an offer. With the zero value, Enter accepts.
type doubt struct {
	because string
	yesIf   string
}

// explain prints a doubt, and reports whether there is one.
func (d *dialogue) explain(why doubt) bool {
	if why.because != "" {
		d.say("Enter means no, because %s. Answer y if %s.", why.because, why.yesIf)
	}
	return why.because != ""
}

// confirmUnless is like confirm. Enter means yes unless there is a doubt.
func (d *dialogue) confirmUnless(ctx context.Context, question string, why doubt) (bool, error) {
	return d.confirm(ctx, question, !d.explain(why))
}

// readLine returns a complete line without the white space around it.
func (d *dialogue) readLine(ctx context.Context) (string, error) {
	if err := ctx.Err(); err != nil {
		return "", err
	}
	line, err := cli.AwaitInput(ctx, func() ([]byte, error) { return d.in.ReadBytes('\n') })
	return strings.TrimSpace(string(line)), err
}
