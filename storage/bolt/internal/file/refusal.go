package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdmail/holdmail/storage/bolt/boltfile"
	"github.com/holdmail/holdmail/storage/bolt/internal/diskspace"
	"github.com/holdmail/holdmail/storage/bolt/internal/format"
)

// Refusal is an error of Open that another try cannot help: somebody has to do something. The text says what.
type Refusal struct {
	cause  error // its text ends with advice
	advice string
}

func refuse(cause error, advice string) *Refusal {
	return &Refusal{fmt.Errorf("%w%s", cause, advice), advice}
}

// Error implements error.
func (r *Refusal) Error() string { return r.cause.Error() }

// Advice returns the end of the text, which says what to do. A caller that knows more about the machine may replace it.
func (r *Refusal) Advice() string { return r.advice }

// Unwrap returns the underlying error.
func (r *Refusal) Unwrap() error { return r.cause }

// Judge returns the verdict of package boltfile on the store at path. err has ended its use, and may be nil.
func Judge(ctx context.Context, path string, use boltfile.Use, err error) error {
	if errors.Is(err, diskspace.ErrAddressSpace) { // no space on the disk would help
		return err
	}
	return boltfile.Judge(ctx, path, use, err)
}

// openError returns what Open returns for err, which may be nil.
func openError(ctx context.Context, path string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("opening the store %s: %w", path, explainRefusal(ctx, path, err))
}

// explainRefusal returns a Refusal that says what to do about err, or the verdict on err if another try may help.
func explainRefusal(ctx context.Context, path string, err error) error {
	if _, refused := errors.AsType[*Refusal](err); refused {
		return err
	}
	err = Judge(ctx, path, boltfile.Store, err)
	verdict, judged := errors.AsType[*boltfile.Verdict](err)
	switch {
	case judged && verdict.Lasting:
		return &Refusal{err, ": " + verdict.Remedy}
	case errors.Is(err, fs.ErrPermission):
		return refuse(err, fmt.Sprintf(": user %d must own this file and the folder %s, and be allowed to write to both; see chown", os.Geteuid(), filepath.Dir(path)))
	case errors.Is(err, format.ErrNewer), errors.Is(err, errNoFile):
		return refuse(err, "")
	}
	return err
}
