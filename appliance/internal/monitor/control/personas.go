package control

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
)

// Personas has the personas of OpenPayload.
type Personas interface {
	// PersonaLines yields a line for each persona.
	PersonaLines(context.Context) iter.Seq2[string, error]
	// EnterPersona gives a DNS persona to a DID for some days, without a proof.
	EnterPersona(ctx context.Context, name, did string, days int) error
	// RemovePersona removes a persona.
	RemovePersona(ctx context.Context, name string) error
}

func answerPersonas(p Personas, w http.ResponseWriter, r *http.Request) error {
	return writeLines(w, p.PersonaLines(r.Context()))
}

func answerPersonaEntry(p Personas, _ http.ResponseWriter, r *http.Request) error {
	days, err := strconv.Atoi(r.FormValue("days"))
	if err != nil {
		return err
	}
	return p.EnterPersona(r.Context(), r.FormValue("name"), r.FormValue("did"), days)
}

func answerPersonaRemoval(p Personas, _ http.ResponseWriter, r *http.Request) error {
	return p.RemovePersona(r.Context(), r.FormValue("name"))
}

// PersonaLines returns a line for each OpenPayload persona of the relay at a socket. It and the following
// functions return the same errors as DIDs.
func PersonaLines(ctx context.Context, socket string) (string, error) {
	return askText(ctx, socket, http.MethodGet, personasPath)
}

// EnterPersona makes the relay at a socket give a DNS persona to a DID for some days.
func EnterPersona(ctx context.Context, socket, name, did string, days int) error {
	query := url.Values{"name": {name}, "did": {did}, "days": {strconv.Itoa(days)}}
	_, err := askText(ctx, socket, http.MethodPut, personasPath+"?"+query.Encode())
	return err
}

// RemovePersona makes the relay at a socket remove a persona.
func RemovePersona(ctx context.Context, socket, name string) error {
	_, err := askText(ctx, socket, http.MethodDelete, personasPath+"?name="+url.QueryEscape(name))
	return err
}
