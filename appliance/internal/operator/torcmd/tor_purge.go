package torcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdmail/holdmail/appliance/internal/base/terminal"
	"github.com/holdmail/holdmail/appliance/internal/operator/localtor"
	"github.com/holdmail/holdmail/storage/durable"
)

// PurgeFlag is the first argument with which install.sh calls Purge. The help omits it.
const PurgeFlag = "--purge-tor"

// exitUnfinished tells install.sh that Purge has run, and that something remains. A release without Purge exits with 1.
const exitUnfinished = 10

// Purge undoes holdmail tor --write for each Tor of the machine, deletes the key, and returns the exit code. Unless args is
// exactly --dry-run=no, it changes nothing.
func Purge(ctx context.Context, args []string) (code int) {
	for _, tor := range localtor.All() {
		s := &Site{tor: tor}
		if err := s.purge(ctx, s.DefaultFolder(), !slices.Equal(args, []string{"--dry-run=no"})); err != nil {
			fmt.Println(terminal.Text(err.Error())) // install.sh hides standard error, where a release without Purge complains
			code = exitUnfinished
		}
	}
	return code
}

// purge deletes the key only after the torrc is without its service.
func (s *Site) purge(ctx context.Context, defaultDir string, dry bool) error {
	edit, err := s.planPurge(ctx, defaultDir)
	if err := errors.Join(err, context.Cause(ctx)); err != nil {
		return fmt.Errorf("kept: %s and all keys: %w", s.tor.Torrc, err)
	}
	printLines("the lines that go from "+s.tor.Torrc+":", edit.Removed)
	if _, served := s.service(); served {
		fmt.Printf("a file that %s includes still has a service in %s: remove its lines, or Tor creates a new key there\n", s.tor.Torrc, s.dir)
	}
	files := slices.Concat([]string{s.dir}, glob(s.dir+".replaced-*"), glob(defaultDir+".replaced-*"))
	if dry {
		fmt.Println("would remove:", terminal.Line(strings.Join(files, " ")))
		return nil
	}
	if edit.Text != s.text() {
		if err := (durable.TextFile{Path: s.tor.Torrc}).Replace(edit.Text); err != nil {
			return fmt.Errorf("kept: %s and all keys: %w", s.tor.Torrc, err)
		}
		files = append(files, glob(s.tor.Torrc+".*T*Z.bak")...)
		err = errors.Join(s.reloadIfRunning(context.WithoutCancel(ctx)), forgetInAppArmor(edit.Removed))
	}
	for _, file := range files {
		err = errors.Join(err, os.RemoveAll(file))
	}
	return err
}

// planPurge returns the torrc without the relay's service, and gives the site the folder and Tor's verdict on the new text. It
// fails if Tor accepts the old text, and rejects the new one or finds another service changed in it.
func (s *Site) planPurge(ctx context.Context, defaultDir string) (edit localtor.Edit, err error) {
	text, err := s.file().Read()
	if err != nil {
		return edit, err
	}
	if s.dir = localtor.DirToPurge(text, defaultDir); s.dir == "" {
		return edit, errors.New("holdmail's block has several services. Move yours out of it, and run this command again")
	}
	before, unjudged := s.tor.Try(ctx, text)
	others := slices.DeleteFunc(before.Services, func(service localtor.Service) bool { return sameFolder(service.Dir, s.dir) })
	for _, endAtInclude := range []bool{false, true} {
		edit = localtor.WithoutService(text, s.dir, endAtInclude)
		s.inForce, s.unknown = s.tor.Try(ctx, edit.Text)
		if edit.Text == text || unjudged != nil || s.unknown == nil && slices.EqualFunc(others, s.inForce.Services, localtor.Service.Equal) {
			return edit, nil
		}
	}
	return edit, errors.Join(fmt.Errorf("without holdmail's lines, Tor would stop or change another service. "+
		"Remove the lines of the service in %s yourself, also in included files, and run this command again", s.dir), s.unknown)
}

// reloadIfRunning starts no Tor, and leaves one alone that would exit over its torrc.
func (s *Site) reloadIfRunning(ctx context.Context) error {
	switch {
	case s.unknown == nil && s.managed() && s.unit().IsActive(ctx):
		return s.reload(ctx, true)
	case s.unknown != nil && localtor.IsInstalled():
		fmt.Printf("Tor is not reloaded, because it does not accept the other lines of %s: %v\n", s.tor.Torrc, s.unknown)
	}
	return nil
}

// forgetInAppArmor undoes allowInAppArmor for the socket in the lines of a service.
func forgetInAppArmor(lines []string) error {
	_, socket, _ := strings.Cut(strings.Join(lines, "\n"), "HiddenServicePort 80 unix:")
	socket, _, _ = strings.Cut(socket, "\n")
	f := durable.TextFile{Path: appArmorLocal}
	text, err := f.Read()
	if rest := strings.ReplaceAll("\n"+text, "\n"+socket+" rw,\n", "\n")[1:]; rest != text {
		return f.Replace(rest)
	}
	return err
}

func glob(pattern string) []string {
	matches, _ := filepath.Glob(pattern) // a wrong pattern matches nothing
	return matches
}
