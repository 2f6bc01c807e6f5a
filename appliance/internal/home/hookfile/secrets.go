package hookfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/cli"
	"github.com/holdmail/holdmail/appliance/internal/hooks/signature"
	"github.com/holdmail/holdmail/appliance/webhook/pull"
	"github.com/holdmail/holdmail/storage/durable"
)

const (
	maxSecretText = 4 << 10 // bytes
	maxSecrets    = 4       // of a hook
)

// SecretsFile returns the file with the secrets of a hook, one on each line. It is not a part of the file of hooks, which
// people edit and show.
func SecretsFile(hooksPath string, h pull.Hook) string {
	return filepath.Join(hooksPath+"-secrets", h.Name)
}

// ReadSecrets returns the secrets of a hook, the newest first.
func ReadSecrets(hooksPath string, h pull.Hook) ([]string, error) {
	file, err := durable.OpenFile(SecretsFile(hooksPath, h), os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	cli.WarnOfGroup(file.Name())
	secrets, err := ParseSecrets(file, h)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file.Name(), err)
	}
	return secrets, nil
}

// CheckSecrets returns an error if the secrets of a hook cannot be read, or if other users can read them.
func CheckSecrets(hooksPath string, h pull.Hook) error {
	if _, err := ReadSecrets(hooksPath, h); err != nil {
		return err
	}
	path := SecretsFile(hooksPath, h)
	if file, err := os.Stat(path); err == nil && durable.IsExposed(file) {
		return fmt.Errorf("other users can read %s", path)
	}
	return nil
}

// WriteSecrets replaces the secrets of a hook.
func WriteSecrets(hooksPath string, h pull.Hook, secrets []string) error {
	path := SecretsFile(hooksPath, h)
	if _, err := os.Stat(filepath.Dir(hooksPath)); errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	return durable.ReplaceFile(path, []byte(strings.Join(secrets[:min(len(secrets), maxSecrets)], "\n")+"\n"), 0o600)
}

// commentLine matches a line that is clearly a comment, and must not pass as a secret.
var commentLine = lazy.Regexp(`^\s*#+(\s|$)`)

// ErrNoSecret means that a text has only empty lines and comments.
var ErrNoSecret = errors.New("there is no secret")

// ParseSecrets returns the secret on each line. Its errors do not contain them.
func ParseSecrets(r io.Reader, h pull.Hook) (secrets []string, err error) {
	text, err := durable.ReadText(r, maxSecretText)
	if err != nil {
		return nil, err
	}
	sender, err := signature.Of(h.Verify)
	if err != nil {
		return nil, err
	}
	for i, line := range strings.Split(text, "\n") {
		secret, _ := durable.CutComment(line)
		isAnyText := sender.IsUnlisted() && !commentLine().MatchString(line)
		if h.Verify == "github" || isAnyText { // the owner chooses the secret, which may have a # anywhere
			secret = strings.TrimSpace(line)
		}
		switch {
		case secret == "":
			continue
		case !utf8.ValidString(secret) || strings.ContainsFunc(secret, func(c rune) bool { return !unicode.IsPrint(c) }):
			err = errors.New("want text in UTF-8, without invisible characters")
		case len(secrets) == maxSecrets:
			err = fmt.Errorf("want at most %d secrets", maxSecrets)
		default:
			err = sender.CheckSecret(secret)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		secrets = append(secrets, secret)
	}
	const how = "type it when you are asked, send it to standard input, or name a file with --secret-file"
	switch {
	case len(secrets) > 0:
		return secrets, nil
	case sender.Asks != "":
		return nil, fmt.Errorf("%w: want the %s; %s", ErrNoSecret, sender.Asks, how)
	}
	return nil, fmt.Errorf("%w: %s", ErrNoSecret, how)
}

// RemoveSecrets removes the file with the secrets of a hook, if there is one and none of the other hooks uses it.
func RemoveSecrets(hooksPath string, h pull.Hook, others []pull.Hook) error {
	path := SecretsFile(hooksPath, h)
	file, err := os.Lstat(path)
	if err != nil {
		return nil // a hook without a sender may have a name that no file can have
	}
	for _, other := range others { // two names may lead to one file
		if used, err := os.Stat(SecretsFile(hooksPath, other)); err == nil && os.SameFile(file, used) {
			return nil
		}
	}
	return durable.Remove(path)
}
