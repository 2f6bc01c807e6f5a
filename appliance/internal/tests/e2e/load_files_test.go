//go:build slow && load

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdmail/holdmail/appliance/client"
	"github.com/holdmail/holdmail/appliance/client/identity"
	"github.com/holdmail/holdmail/appliance/did"
)

// ofFiles is the group of rows that send files, and read them.
const ofFiles = "attachments"

// fileCosts returns the rows of send and read with attachments, and of the Go client.
func fileCosts() (rows []comparison) {
	add := func(name string, m measurement) {
		rows = append(rows, comparison{name, map[string]measurement{ofFiles: m}})
	}
	for _, times := range []int{1, 10} {
		add(fmt.Sprintf("a file of %d MB, ms", 14*times), sendAndRead(aFile, times*14_000_000))
		add(fmt.Sprintf("a pipe of %d MB, ms", 14*times), sendAndRead(aPipe, times*14_000_000))
		add(fmt.Sprintf("a folder of %d,000 files of 14 KB, ms", times), sendAndRead(aFolder, times*14_000_000))
		add(fmt.Sprintf("%d MB at 50 Mbits with read --follow, ms", 3*times), followOnALine(times*3_000_000))
		add(fmt.Sprintf("the Go client with %d,000 envelopes of 1 KiB, ms", times), goClient(times*1000, 1<<10))
		add(fmt.Sprintf("the Go client with %d envelopes of 1 MiB, ms", 5*times), goClient(5*times, 1<<20))
	}
	add("a file of 140 MB, ms of processor time", processorTimeOfAFile(140_000_000))
	add("a file of 140 MB without instructions for AES and SHA, ms of processor time",
		processorTimeOfAFile(140_000_000, "GODEBUG=cpu.aes=off,cpu.sha=off,cpu.avx2=off"))
	return append(rows, comparison{"a file of 40 MB, KB that send writes for each MB", map[string]measurement{onCard: writesOfSend(40_000_000)}})
}

// processorTimeOfAFile measures the sum for send, the relay and read, which all have env.
func processorTimeOfAFile(size int, env ...string) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		r, content := s.start(t, append(roomOfTheGuide(), env...)...), noiseOf(size)
		ann, ben := s.newPenPal(t, r, env...), s.newPenPal(t, r, env...)
		s.run(t, ann.command("contact", "add", "Ben", string(ben.DID)))
		s.run(t, ann.command("read"))
		before := r.processorTime(t)
		_, sending := s.run(t, ben.command("send", string(ann.DID), "here it is", "--attach", savedAs(t, "it", content)))
		_, reading := s.run(t, ann.command("read"))
		used := sending + reading + r.processorTime(t) - before
		wantContent(t, ann.path("identity.mail/files/1/it"), content)
		return figure{value: used.Seconds() * 1000}
	})
}

// writesOfSend measures what the sender's card gets, also after the command. The relay is on the machine's own disk.
func writesOfSend(size int) measurement {
	return eachSide(func(t *testing.T, s side) (f figure) {
		r, content := newSide(t, s.program, onFile).start(t, roomOfTheGuide()...), noiseOf(size)
		ann, ben := s.newPenPal(t, r), s.newPenPal(t, r, "HOME="+s.disk.dir)
		s.run(t, ann.command("contact", "add", "Ben", string(ben.DID)))
		s.run(t, ann.command("read"))
		send := ben.command("send", string(ann.DID), "here it is", "--attach", savedAs(t, "it", content))
		s.disk.measure(t, &f.written, func() {
			s.run(t, send)
			command(t, "sync", "--file-system", s.disk.dir)
		})
		s.run(t, ann.command("read"))
		wantContent(t, ann.path("identity.mail/files/1/it"), content)
		f.value = 1000 * float64(f.written.Bytes) / float64(size)
		return f
	})
}

// attachment adds so many bytes to a send. It returns a file among them, by its path below the saved attachment.
type attachment func(t *testing.T, send *exec.Cmd, size int) (path string, content []byte)

func aFile(t *testing.T, send *exec.Cmd, size int) (string, []byte) {
	content := noiseOf(size)
	send.Args = append(send.Args, "--attach", savedAs(t, "it", content))
	return "", content
}

func aPipe(_ *testing.T, send *exec.Cmd, size int) (string, []byte) {
	content := noiseOf(size)
	send.Args, send.Stdin = append(send.Args, "--attach", "-", "--name", "it"), bytes.NewReader(content)
	return "", content
}

func aFolder(t *testing.T, send *exec.Cmd, size int) (path string, content []byte) {
	const each = 14_000
	folder := filepath.Join(t.TempDir(), "it")
	for i := range size / each {
		path, content = filepath.Join(fmt.Sprint(i/100), fmt.Sprint(i)), noiseOf(each)
		os.MkdirAll(filepath.Dir(filepath.Join(folder, path)), 0o700) // WriteFile reports a failure
		if err := os.WriteFile(filepath.Join(folder, path), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	send.Args = append(send.Args, "--attach", folder)
	return path, content
}

// sendAndRead measures a send and the read after it, on loopback. Release 12 attaches neither a folder nor a pipe. A program
// like that sends a file of the same size instead, which is the yardstick for them.
func sendAndRead(what attachment, size int) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		r := s.start(t, roomOfTheGuide()...)
		ann, ben := s.newPenPal(t, r), s.newPenPal(t, r)
		s.run(t, ann.command("contact", "add", "Ben", string(ben.DID)))
		s.run(t, ann.command("read"))
		send := ben.command("send", string(ann.DID), "here it is")
		attach := what
		if !s.attachesFolders(t) {
			attach = aFile
		}
		path, content := attach(t, send, size)
		began := time.Now()
		s.run(t, send)
		s.run(t, ann.command("read"))
		took := time.Since(began)
		wantContent(t, filepath.Join(ann.path("identity.mail/files/1/it"), path), content)
		return figure{value: took.Seconds() * 1000}
	})
}

func (s side) attachesFolders(t *testing.T) bool {
	help, _ := s.run(t, newPenPal(t).command("send", "--help"))
	return strings.Contains(help, "--name")
}

// followOnALine measures the time from the start of a send until read --follow has printed its file. Both use one line with
// 50 Mbit/s in each direction, and a round trip of 40 ms.
func followOnALine(size int) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		line := newShapedLine(t, 50e6, 50e6, 40*time.Millisecond)
		r := s.start(t, roomOfTheGuide()...)
		line.leadTo(t, r)
		ann, ben, content := newPenPal(t), s.newPenPal(t, r), noiseOf(size)
		address, _ := s.run(t, ann.command("identity", "new", "--relay", line.URL))
		ann.DID = did.ID(strings.TrimSpace(address))
		s.run(t, ben.command("send", string(ann.DID), "hello"))
		f := follower{ann.command("read", "--follow"), &output{}}
		f.Path, f.Stdout = s.program, f.printed
		if err := f.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() { f.Process.Kill(); f.Wait() }()
		f.prints(t, "hello")
		path, began := savedAs(t, "it", content), time.Now()
		s.run(t, ben.command("send", string(ann.DID), "here it is", "--attach", path))
		f.prints(t, "here it is")
		took := time.Since(began)
		wantContent(t, ann.path("identity.mail/files/2/it"), content)
		return figure{value: took.Seconds() * 1000}
	})
}

// goClient measures how the package client of this folder deposits n envelopes at each relay, and fetches and removes them.
func goClient(n, size int) measurement {
	return eachSide(func(t *testing.T, s side) figure {
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		owner, err := identity.New()
		must(err)
		c, err := client.New(s.start(t, append(wide(), roomOfTheGuide()...)...).URL)
		must(err)
		envelopes := make([][]byte, n)
		for i := range envelopes {
			envelopes[i] = envelope(size, fmt.Sprint(i), wallet{DID: string(owner.DID())})
		}
		began := time.Now()
		for _, e := range envelopes {
			_, err := c.Deposit(t.Context(), e)
			must(err)
		}
		var ids []string
		must(c.FetchEach(t.Context(), owner, 0, func(m client.Message) error { ids = append(ids, m.ID); return nil }))
		if removed, err := c.Remove(t.Context(), owner, ids); err != nil || removed != n {
			t.Fatalf("the client has removed %d messages, %v; want %d", removed, err, n)
		}
		return figure{value: time.Since(began).Seconds() * 1000}
	})
}
