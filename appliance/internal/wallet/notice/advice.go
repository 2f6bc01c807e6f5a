package notice

import "errors"

// advised is an error that ends with advice for a terminal.
type advised struct {
	error
	advice string
}

func (a advised) Error() string { return a.error.Error() + a.advice }

func (a advised) Unwrap() error { return a.error }

// WithAdvice appends a clause to err that names a command, or a setting of somebody else's relay. The clause begins with
// its punctuation.
func WithAdvice(err error, advice string) error { return advised{err, advice} }

// Brief returns the text of err for a page. If err has advice, that is only the error that the advice is about.
func Brief(err error) string {
	if a, ok := errors.AsType[advised](err); ok {
		return Brief(a.error)
	}
	return err.Error()
}
