package readcmd

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/wallet"
	"github.com/holdmail/holdmail/appliance/internal/wallet/opening"
)

// printer is the receiving.Screen that writes messages to standard output.
type printer struct {
	asJSON           bool
	warnedOfReadable bool // the user was warned of an attachment that other users can read

	// isSearch means that a person pipes earlier mail into a program such as grep, which may drop the new messages.
	isSearch bool
	piped    []int // the numbers of those messages
	// brokenPipe keeps a program that ends early, such as head, from killing this one before it has named them.
	brokenPipe chan os.Signal
}

// newPrinter returns the printer of a read. The caller must call Finish.
func (r Read) newPrinter() *printer {
	p := &printer{asJSON: r.JSON}
	listsEarlier := (r.All || r.Last > 0) && !r.JSON && !r.Follow
	if listsEarlier && isPipe(os.Stdout) && wallet.IsTerminal(os.Stderr) {
		p.isSearch, p.brokenPipe = true, make(chan os.Signal, 1)
		signal.Notify(p.brokenPipe, syscall.SIGPIPE)
	}
	return p
}

func isPipe(f *os.File) bool {
	stat, err := f.Stat()
	return err == nil && stat.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0 && !wallet.IsTerminal(f)
}

// printable is an opening.Message or an opening.Copy.
type printable interface {
	WriteJSON(w io.Writer) error
	Print(w io.Writer, zone *time.Location, columns int) error
}

func (p *printer) print(l printable) error {
	defer cli.HideTransfers()()
	if p.asJSON {
		return l.WriteJSON(os.Stdout)
	}
	err := l.Print(os.Stdout, time.Local, cli.Columns(os.Stdout))
	if err != nil && p.isSearch {
		p.Finish()
		fmt.Println() // now the broken pipe ends this process without an error message, as it ends any other read
	}
	return err
}

// ShowOwn prints a copy.
func (p *printer) ShowOwn(c opening.Copy) error { return p.print(c) }

// Show prints a message, and notes a new one for Finish.
func (p *printer) Show(msg opening.Message) error {
	for _, a := range msg.Attachments {
		if a.Path != "" && !p.warnedOfReadable {
			p.warnedOfReadable = cli.WarnIfReadable(a.Path)
		}
	}
	err := p.print(msg)
	if err == nil && msg.New && p.isSearch {
		p.piped = append(p.piped, msg.Number)
	}
	return err
}

// Finish names the new messages that a search has marked as read.
func (p *printer) Finish() {
	if !p.isSearch {
		return
	}
	p.isSearch = false
	signal.Stop(p.brokenPipe)
	if len(p.piped) > 0 {
		cli.Tell("new messages that went into the pipe, and now count as read: %s", listOf(p.piped))
	}
}

// listOf lists numbers, and shortens a long run of them.
func listOf(numbers []int) string {
	first, last := slices.Min(numbers), slices.Max(numbers)
	if len(numbers) > 20 && last-first+1 == len(numbers) {
		return fmt.Sprint(first, " to ", last)
	}
	return strings.Trim(fmt.Sprint(numbers), "[]")
}
