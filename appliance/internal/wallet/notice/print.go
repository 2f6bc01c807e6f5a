package notice

import (
	"fmt"
	"os"
	"sync"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/displayname"
)

// Print is the Func of the commands. It prints Sent and Cancelled on standard output, and the rest on standard error. It
// prints pauses and tasks only at a terminal.
func Print(n Notice) error {
	switch n.Kind {
	case News, Outbox:
		return cli.Tell("%s", n.Text)
	case Sent:
		return printLine(os.Stdout, "sent to "+n.Text)
	case Cancelled:
		return printLine(os.Stdout, "cancelled "+n.Text)
	case NothingNew:
		return printLine(os.Stderr, n.Text)
	case Pause:
		if !cli.IsTerminal(os.Stderr) {
			return nil
		}
		return printLine(os.Stderr, displayname.Text(n.Text))
	case TaskBegun, TaskMoved, TaskEnded:
		draw(n)
		return nil
	}
	return cli.WarnEach([]string{n.Text})
}

func printLine(to *os.File, line string) error {
	defer cli.HideTransfers()()
	_, err := fmt.Fprintln(to, line)
	return err
}

// lines maps each running *Task to its cli.Task. It is a package variable because a process has one terminal.
var lines sync.Map

func draw(n Notice) {
	line, isRunning := lines.Load(n.Task)
	switch {
	case n.Kind == TaskBegun:
		lines.Store(n.Task, cli.ShowTask(n.Text, n.Task.Bytes))
	case !isRunning:
	case n.Kind == TaskMoved:
		line.(cli.Task).Show(n.Text, n.Done)
	default:
		lines.Delete(n.Task)
		line.(cli.Task).End()
	}
}
