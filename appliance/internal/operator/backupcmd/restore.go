package backupcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/cli/paths"
	"github.com/holdmail/holdmail/appliance/internal/operator/relaycli"
	"github.com/holdmail/holdmail/appliance/internal/operator/wholebackup"
	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/durable"
)

// Restore puts a backup in the place of a relay's mail, or a whole backup in the place of the relay.
type Restore struct {
	File        string `arg:"" help:"Backup file, folder (its newest backup is used), or - for standard input."`
	Key         string `placeholder:"FILE" help:"File with the recovery key of an encrypted backup; the default is to ask for it, or to read standard input."`
	ReplaceMail bool   `help:"Use the backup's mail even if the data disk has survived with newer mail."`
	DryRun      bool   `help:"Verify the backup and show what would be restored, but change nothing."`
	relaycli.ServiceSettings
}

// Run checks the backup before it changes anything. It never removes the mail that is there.
func (r Restore) Run(ctx context.Context) error {
	from, err := r.openSource(ctx)
	if err != nil {
		return err
	}
	defer from.file.Close()
	if from.kind != wholebackup.Other {
		return r.restoreWhole(ctx, from)
	}
	return r.restoreMail(ctx, from)
}

// source is the backup that a restore reads. It is read once, because it may be a pipe.
type source struct {
	path    string
	file    *os.File
	content *bufio.Reader // reads from file
	kind    wholebackup.Kind
	keys    []wholebackup.RecoveryKey
	older   string // path of the previous backup, if a folder was named
}

// openSource finds and opens the backup, and gets its key. The caller closes its file.
func (r Restore) openSource(ctx context.Context) (s source, err error) {
	if wholebackup.HasRecoveryKey(r.File) || wholebackup.HasRecoveryKey(r.Key) {
		return s, errors.New("other users can see a command line, so the recovery key must not be in it: type it when you are asked, or name a file with --key")
	}
	if r.File == "-" {
		s, err = r.open(ctx, source{path: "standard input", file: os.Stdin})
	} else if folder, errStat := os.Stat(r.File); errStat == nil && folder.IsDir() {
		s, err = r.openInFolder(ctx)
	} else {
		s, err = r.open(ctx, source{path: r.File})
	}
	return s, cli.AsRoot(err)
}

// open adds to a source what it lacks: its file, its kind and its keys.
func (r Restore) open(ctx context.Context, s source) (_ source, err error) {
	if s.file == nil {
		if s.file, err = os.Open(s.path); err != nil {
			return s, err
		}
	}
	err = s.readKind(ctx)
	if err == nil && s.kind == wholebackup.Encrypted && s.keys == nil {
		s.keys, err = r.readKeys(ctx, s.file)
	}
	if err != nil {
		return s, errors.Join(err, s.file.Close())
	}
	return s, nil
}

func (s *source) readKind(ctx context.Context) error {
	if cli.IsTerminal(s.file) {
		return errors.New("cannot read a backup from a terminal: redirect the input, or name a file")
	}
	content := bufio.NewReader(s.file)
	head, err := cli.AwaitInput(ctx, func() ([]byte, error) { return content.Peek(wholebackup.HeadBytes) })
	if err != nil && err != io.EOF {
		return boltfile.Judge(ctx, s.path, boltfile.Copy, err)
	}
	s.content = content
	s.kind = wholebackup.KindOf(head)
	isDatabase := len(head) >= 20 && string(head[16:20]) == "\xed\xda\x0c\xed" // bbolt's magic number, after the page header
	if s.kind == wholebackup.Other && !isDatabase && (strings.HasSuffix(s.path, ".age") || strings.HasSuffix(s.path, ".tar")) {
		return fmt.Errorf("%s: %w: it does not begin like a backup%s", s.path, wholebackup.ErrDamaged, s.advice(wholebackup.ErrDamaged))
	}
	return nil
}

// isStream reports whether the backup cannot be opened again by its path.
func (s source) isStream() bool {
	file, err := s.file.Stat()
	return err != nil || !file.Mode().IsRegular() || s.file == os.Stdin
}

// advice returns sentences to append to an error about the backup, or "".
func (s source) advice(err error) (text string) {
	wrongKey := errors.Is(err, wholebackup.ErrWrongKey)
	if wrongKey { // age cannot tell a wrong key from a damaged header
		text = ". Use the recovery key that you wrote down when you set up the backups. If you did, the start of the file is damaged"
	}
	if s.older != "" && (wrongKey || errors.Is(err, wholebackup.ErrDamaged)) {
		text += ". The backup before it is " + s.older
	}
	return text
}

// readKeys reads the recovery key from --key, the terminal or standard input. Standard input cannot carry both the key and
// the backup.
func (r Restore) readKeys(ctx context.Context, backup *os.File) ([]wholebackup.RecoveryKey, error) {
	from, name := os.Stdin, "standard input"
	switch {
	case r.Key != "" && r.Key != "-":
		file, err := os.Open(r.Key)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		from, name = file, r.Key
	case paths.SameOpen(backup, os.Stdin):
		return nil, errors.New("the backup is encrypted, and comes from standard input: pass the recovery key with --key FILE")
	case cli.IsTerminal(os.Stdin):
		line, err := cli.AskSecret(ctx, "Recovery key (it is not shown): ", func(string) bool { return true })
		if err != nil {
			return nil, err
		}
		return wholebackup.FindRecoveryKeys(line)
	}
	saved, err := cli.AwaitInput(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(from, 1<<20)) })
	if err != nil {
		return nil, err
	}
	text, err := durable.DecodeText(saved)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	keys, err := wholebackup.FindRecoveryKeys(text)
	if err != nil {
		return nil, fmt.Errorf("the backup is encrypted; %s: %w; pass the recovery key with --key FILE", name, err)
	}
	return keys, nil
}
