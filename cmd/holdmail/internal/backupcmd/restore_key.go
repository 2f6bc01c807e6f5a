package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/holdmail/holdmail/appliance/durable"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/cli"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/paths"
	"github.com/holdmail/holdmail/cmd/holdmail/internal/whole"
)

// readKeys reads the recovery key from --key, the terminal or standard input. Standard input cannot carry both the key and
// the backup.
func (r Restore) readKeys(ctx context.Context, backup *os.File) ([]whole.RecoveryKey, error) {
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
		return whole.FindRecoveryKeys(line)
	}
	saved, err := cli.AwaitInput(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(from, 1<<20)) })
	if err != nil {
		return nil, err
	}
	text, err := durable.DecodeText(saved)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	keys, err := whole.FindRecoveryKeys(text)
	if err != nil {
		return nil, fmt.Errorf("the backup is encrypted; %s: %w; pass the recovery key with --key FILE", name, err)
	}
	return keys, nil
}
