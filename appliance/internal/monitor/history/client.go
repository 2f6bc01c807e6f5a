package history

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"iter"
	"net/http"

	"github.com/holdmail/holdmail/appliance/internal/network/localserver"
	"github.com/holdmail/holdmail/appliance/webhook/pull/journal"
)

// Client uses the Log of a holdmail pull that runs. It has the same methods as Log. The error is
// localserver.ErrNotRunning if pull does not run.
type Client struct {
	Socket string // path
}

// List is Log.List.
func (c Client) List(ctx context.Context, s Selection) entries {
	return found(c.ask(ctx, listPath, question{Selection: s}))
}

// Follow is like Log.Follow. It first yields an entry without a Number, and then every result
// from that moment on.
func (c Client) Follow(ctx context.Context, s Selection) entries {
	return found(c.ask(ctx, followPath, question{Selection: s}))
}

// Request is Log.Request.
func (c Client) Request(ctx context.Context, id string) (r Request, err error) {
	for l, err := range c.ask(ctx, requestPath, question{ID: id}) {
		if err != nil {
			return r, err
		}
		r = Request{*l.Entry, l.Sealed}
	}
	return r, nil
}

// Again is Log.Again.
func (c Client) Again(ctx context.Context, s Selection, to string) (numbers []uint64, err error) {
	return c.change(ctx, againPath, question{Selection: s, To: to})
}

// Drop is Log.Drop.
func (c Client) Drop(ctx context.Context, ids []string) (numbers []uint64, err error) {
	return c.change(ctx, dropPath, question{IDs: ids})
}

func (c Client) change(ctx context.Context, path string, q question) (numbers []uint64, err error) {
	for l, err := range c.ask(ctx, path, q) {
		if err != nil {
			return nil, err
		}
		numbers = l.Numbers
	}
	return numbers, nil
}

// Reload calls Log.Reload.
func (c Client) Reload(ctx context.Context) error {
	for _, err := range c.ask(ctx, reloadPath, question{}) {
		return err
	}
	return nil
}

// Version returns Log.Version. Release 12 and earlier ones answer with an error.
func (c Client) Version(ctx context.Context) (string, error) {
	for l, err := range c.ask(ctx, versionPath, question{}) {
		return l.Version, err
	}
	return "", nil
}

func found(lines iter.Seq2[line, error]) entries {
	return func(yield func(journal.Entry, error) bool) {
		for l, err := range lines {
			if l.Entry == nil {
				l.Entry = &journal.Entry{}
			}
			if !yield(*l.Entry, err) {
				return
			}
		}
	}
}

// ask yields the lines of a response until the last one, or an error.
func (c Client) ask(ctx context.Context, path string, q question) iter.Seq2[line, error] {
	return func(yield func(line, error) bool) {
		body, err := json.Marshal(q)
		if err != nil {
			yield(line{}, err)
			return
		}
		answer, err := localserver.Ask(ctx, "holdmail pull", c.Socket, http.MethodPost, path, bytes.NewReader(body))
		if err != nil {
			yield(line{}, err)
			return
		}
		defer answer.Close()
		// These options accept what encoding/json does, without its pass that only checks the syntax.
		for in := jsontext.NewDecoder(answer, json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false)); ; {
			l, err := next(in)
			if l.Done || !yield(l, err) || err != nil {
				return
			}
		}
	}
}

// next returns the next line of a response, or the error that it has.
func next(in *jsontext.Decoder) (l line, err error) {
	if err := jsonv2.UnmarshalDecode(in, &l); err != nil {
		return l, fmt.Errorf("holdmail pull has stopped: %w", err)
	}
	if l.Error != "" {
		return l, errors.New(l.Error)
	}
	return l, nil
}
