package program

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"time"
)

// streams are the standard input, output and error of a program. A process that it leaves running has them too, and must
// neither hold up the response nor die when it prints.
type streams struct {
	input          *os.File
	output, errors outputPipe
	childEnds      []*os.File // the ends that the program gets
}

// outputPipe is a pipe from a program.
type outputPipe struct {
	*os.File
	to     io.Writer
	copied chan error
}

// newStreams gives a command its streams. The caller calls begin or close.
func newStreams(cmd *exec.Cmd, output, log io.Writer) (*streams, error) {
	stdin, input, errIn := os.Pipe()
	fromOut, stdout, errOut := newOutputPipe()
	fromErr, stderr, errErr := newOutputPipe()
	s := &streams{input, outputPipe{fromOut, output, make(chan error, 1)}, outputPipe{fromErr, log, make(chan error, 1)}, []*os.File{stdin, stdout, stderr}}
	if err := errors.Join(errIn, errOut, errErr); err != nil {
		s.close()
		return nil, err
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stderr
	return s, nil
}

func (s *streams) close() { closeAll(append(s.childEnds, s.input, s.output.File, s.errors.File)...) }

func closeAll(files ...*os.File) {
	for _, f := range files {
		f.Close()
	}
}

// begin is called when the program has started.
func (s *streams) begin(body []byte) {
	closeAll(s.childEnds...)
	go func() {
		defer s.input.Close()
		_, _ = s.input.Write(body) // a program need not read it
	}()
	go s.output.copy()
	go s.errors.copy()
}

// end is called when the program has ended. It waits for at most grace until all of its processes have closed their streams.
// What they write later is no part of the output, but still goes to the log.
func (s *streams) end(grace time.Duration) {
	now := time.Now()
	if err := s.input.SetWriteDeadline(now.Add(endGrace)); errors.Is(err, os.ErrNoDeadline) { // otherwise it may be closed already
		time.AfterFunc(endGrace, func() { s.input.Close() })
	}
	if outputEnded, errorsEnded := s.output.finish(now.Add(grace)), s.errors.finish(now.Add(grace)); outputEnded && errorsEnded {
		closeAll(s.output.File, s.errors.File)
		return
	}
	release := s.startDrain()
	go func() {
		defer release()
		defer closeAll(s.output.File, s.errors.File)
		go s.errors.copy()
		_, _ = io.Copy(io.Discard, s.output)
		<-s.errors.copied
	}()
}

func (o outputPipe) copy() {
	_, err := io.Copy(o.to, o)
	o.copied <- err
}

// finish stops copy at the deadline at, and reports whether the pipe reached EOF by then. If not, it also copies what is
// still buffered.
func (o outputPipe) finish(at time.Time) bool {
	_ = o.SetReadDeadline(at) // these pipes have deadlines
	if <-o.copied == nil {
		return true
	}
	_ = o.SetReadDeadline(time.Time{})
	unread := unreadBytes(o.File) // on a busy computer, copy may not have had its turn
	_, _ = io.CopyN(o.to, o, int64(unread))
	return false
}
