package hooks

import (
	"context"
	"encoding/hex"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/storage"
)

const (
	maxHooks = 10_000
	// maxRegistration is the maximum length of the call's body, in bytes. It has space for
	// maxHooks hashes with a deadline each.
	maxRegistration = 2 << 20
)

// register replaces the registered hooks with those in {"hooks":["<hex SHA-256 of id>"]}. The
// optional member "deadlines":{"<hex SHA-256 of id>":seconds} says how long senders wait.
func (c *computer) register(w http.ResponseWriter, r *http.Request) error {
	body, err := api.Body(r, maxRegistration)
	if err != nil {
		return err
	}
	registrations, err := parseRegistrations(body)
	if err != nil {
		return err
	}
	if err := c.replaceHooks(r.Context(), registrations); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// replaceHooks returns a 409 if a hook belongs to another home computer.
func (c *computer) replaceHooks(ctx context.Context, registrations []hookqueue.Registration) error {
	err := c.Queue.Register(ctx, registrations)
	if taken, ok := errors.AsType[storage.TakenError](err); ok {
		return &api.Error{Status: http.StatusConflict, Message: taken.Error()}
	}
	return err
}

// parseRegistrations reads the body of a register call. It refuses a body without the member
// hooks: a mistake in its name must not remove all hooks.
func parseRegistrations(body []byte) ([]hookqueue.Registration, error) {
	var hooks, deadlines jsontext.Value
	err := api.Object(body, func(name string, value jsontext.Value) {
		switch name {
		case "hooks":
			hooks = value
		case "deadlines":
			deadlines = value
		}
	})
	if err != nil {
		return nil, err
	}
	registrations, err := parseHooks(hooks)
	if err != nil || deadlines == nil {
		return registrations, err
	}
	return registrations, parseDeadlines(deadlines, registrations)
}

func parseHooks(hooks jsontext.Value) (registrations []hookqueue.Registration, err error) {
	valid := true
	ok := api.Strings(hooks, func(text string) {
		hook, ok := parseHook(text)
		valid = valid && ok
		if valid && len(registrations) <= maxHooks {
			registrations = append(registrations, hookqueue.Registration{Hook: hook})
		}
	})
	if !ok || !valid {
		return nil, badRequest("hooks must be an array of SHA-256 hashes in hex")
	}
	if len(registrations) > maxHooks {
		return nil, badRequest(fmt.Sprintf("hooks must be at most %d", maxHooks))
	}
	return registrations, nil
}

func parseHook(text string) (hook storage.Hook, ok bool) {
	if len(text) != hex.EncodedLen(len(hook)) {
		return storage.Hook{}, false
	}
	_, err := hex.Decode(hook[:], []byte(text))
	return hook, err == nil
}

// parseDeadlines sets the AnswerWait of the registrations that have a deadline.
func parseDeadlines(deadlines jsontext.Value, registrations []hookqueue.Registration) error {
	index := make(map[storage.Hook]int, len(registrations))
	for i, r := range registrations {
		index[r.Hook] = i
	}
	valid := true
	err := api.Object(deadlines, func(name string, value jsontext.Value) {
		hook, isHook := parseHook(name)
		i, registered := index[hook]
		wait, isWait := parseWait(value)
		valid = valid && isHook && registered && isWait
		if valid {
			registrations[i].AnswerWait = wait
		}
	})
	if err != nil || !valid {
		return badRequest(fmt.Sprintf("deadlines must map hashes of registered hooks to seconds, above 0 and up to %v", hookqueue.MaxAnswerWait.Seconds()))
	}
	return nil
}

// parseWait reads a number of seconds, which may have a fraction.
func parseWait(value jsontext.Value) (time.Duration, bool) {
	if value.Kind() != jsontext.KindNumber {
		return 0, false
	}
	seconds, err := strconv.ParseFloat(string(value), 64)
	if err != nil || seconds <= 0 || seconds > hookqueue.MaxAnswerWait.Seconds() {
		return 0, false
	}
	return max(time.Duration(seconds*float64(time.Second)), 1), true
}
