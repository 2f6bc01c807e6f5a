package hooks

import (
	"bufio"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/segmentio/asm/base64"

	"github.com/holdmail/holdmail/appliance/internal/base/footprint"
	"github.com/holdmail/holdmail/appliance/internal/base/lazy"
	"github.com/holdmail/holdmail/appliance/internal/hooks/conch"
	"github.com/holdmail/holdmail/appliance/internal/relay/api"
	"github.com/holdmail/holdmail/appliance/internal/relay/hookqueue"
	"github.com/holdmail/holdmail/appliance/webhook"
	"github.com/holdmail/holdmail/storage"
)

// maxTags is how many hooks a Conch gateway may register.
const maxTags = 500

// conchRegister replaces the registered hooks with those in {"tags":["<base64url>"]}.
func (c *computer) conchRegister(w http.ResponseWriter, r *http.Request) error {
	body, err := api.Body(r, maxRegistration)
	if err != nil {
		return err
	}
	registrations, err := parseTags(body)
	if err != nil {
		return err
	}
	if err := c.replaceHooks(r.Context(), registrations); err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, struct {
		Hooks int `json:"hooks"`
	}{len(registrations)})
}

// parseTags returns each hook once.
func parseTags(body []byte) (registrations []hookqueue.Registration, err error) {
	tags, err := member(body, "tags")
	if err != nil {
		return nil, err
	}
	count, valid := 0, true
	ok := api.Strings(tags, func(text string) {
		count++
		hook, isTag := parseTag(text)
		r := hookqueue.Registration{Hook: hook}
		valid = valid && isTag && count <= maxTags
		if valid && !slices.Contains(registrations, r) {
			registrations = append(registrations, r)
		}
	})
	if !ok || !valid {
		return nil, badRequest(fmt.Sprintf("tags must be an array of up to %d SHA-256 hashes in base64url", maxTags))
	}
	return registrations, nil
}

func parseTag(text string) (hook storage.Hook, ok bool) {
	if len(text) != base64.RawURLEncoding.EncodedLen(len(hook)) {
		return storage.Hook{}, false
	}
	n, err := base64.RawURLEncoding.Decode(hook[:], []byte(text))
	return hook, err == nil && n == len(hook)
}

// member returns a member of a JSON object, or nil.
func member(object []byte, name string) (found jsontext.Value, err error) {
	err = api.Object(object, func(other string, value jsontext.Value) {
		if other == name {
			found = value
		}
	})
	return found, err
}

// maxConchWait is how long the poll of a Conch gateway waits at most.
const maxConchWait = 25 * time.Second

// conchNext is next for a Conch gateway.
func (c *computer) conchNext(w http.ResponseWriter, r *http.Request) error {
	batch, err := c.Queue.Next(r.Context(), hookqueue.Poll{Max: usualBatch, Wait: conchWait(r.URL.Query().Get("wait"))})
	if err != nil {
		return err
	}
	if err := c.writeItems(r.Context(), w, batch); err != nil {
		c.Queue.Release(batch)
		return err
	}
	return nil
}

// conchWait reads a number of seconds. Like Conch's relay it refuses none, and takes the nearest that is allowed.
func conchWait(text string) time.Duration {
	seconds, _ := strconv.ParseFloat(text, 64) // 0 if it is malformed, and infinite if it is too large
	if math.IsNaN(seconds) {
		return 0
	}
	return time.Duration(min(max(seconds, 0), maxConchWait.Seconds()) * float64(time.Second))
}

// writeItems writes {"items":[...],"depth":1}.
func (c *computer) writeItems(ctx context.Context, w http.ResponseWriter, batch []hookqueue.Leased) error {
	queued, err := c.Queue.Status(ctx)
	if err != nil {
		return err
	}
	return c.writeBatch(ctx, w, batch, batchForm{`{"items":[`, writeItem, fmt.Sprintf(`],"depth":%d}`, queued.Deliveries)})
}

// writeItem writes one delivery. out keeps the first error until Flush.
func writeItem(out *bufio.Writer, l hookqueue.Leased, sealed []byte) {
	split := min(conch.EncapsulatedBytes, len(sealed))
	fmt.Fprintf(out, `{"id":"%s","receivedAt":%d,"enc":"`, l.ID, l.Received.UnixMilli())
	writeBase64(out, base64.RawURLEncoding, sealed[:split])
	out.WriteString(`","ct":"`)
	writeBase64(out, base64.RawURLEncoding, sealed[split:])
	out.WriteString(`"}`)
}

const (
	// maxAcks is how many deliveries a Conch gateway may acknowledge in one call.
	maxAcks = 100
	// maxReplyBody is in characters, as JavaScript counts them.
	maxReplyBody = 64 << 10
	// defaultReplyType is the content type of a reply that has none that can be used.
	defaultReplyType = "text/plain; charset=utf-8"
)

// replyType matches a media type, with parameters that a header can hold.
var replyType = lazy.Regexp(`^[\w.+-]{1,127}/[\w.+-]{1,127}( ?;[ -~]{0,255})?$`)

// conchAcknowledge is acknowledge for a Conch gateway.
func (c *computer) conchAcknowledge(w http.ResponseWriter, r *http.Request) error {
	body, err := api.Body(r, maxAcknowledgement)
	if err != nil {
		return err
	}
	ids, answers, err := parseAcks(body)
	if err != nil {
		return err
	}
	if _, err := c.Queue.Acknowledge(r.Context(), ids, answers); err != nil {
		return err
	}
	queued, err := c.Queue.Status(r.Context())
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, struct {
		Depth int64 `json:"depth"`
	}{queued.Deliveries})
}

// parseAcks reads {"acks":[{"id":"...","reply":{...}}]}. The first reply to a delivery counts.
func parseAcks(body []byte) (ids []string, answers map[string]webhook.Response, err error) {
	acks, err := member(body, "acks")
	if err != nil {
		return nil, nil, err
	}
	answers, valid := map[string]webhook.Response{}, true
	ok := api.Items(acks, func(ack jsontext.Value) {
		id, reply, isAck := parseAck(ack)
		valid = valid && isAck && len(ids) < maxAcks
		if !valid {
			return
		}
		ids = append(ids, id)
		if answer, ok := parseReply(reply); ok && answers[id].Status == 0 {
			answers[id] = answer
		}
	})
	if !ok || !valid {
		return nil, nil, badRequest(fmt.Sprintf("acks must be an array of up to %d objects with the id of a delivery", maxAcks))
	}
	return ids, answers, nil
}

func parseAck(ack jsontext.Value) (id string, reply jsontext.Value, ok bool) {
	err := api.Object(ack, func(name string, value jsontext.Value) {
		switch name {
		case "id":
			id, ok = api.String(value)
		case "reply":
			reply = value
		}
	})
	return id, reply, err == nil && ok && len(id) <= maxID
}

// parseReply reads {"status":200,"body":"...","type":"..."}, and returns false without a valid status. It leaves
// out a body or a type that cannot be used. A bad reply must not fail the call: the gateway does not repeat that,
// so the replies to the other senders would be lost too.
func parseReply(reply jsontext.Value) (answer webhook.Response, ok bool) {
	answer.Headers = [][2]string{{"Content-Type", defaultReplyType}}
	err := api.Object(reply, func(name string, value jsontext.Value) {
		switch name {
		case "status":
			answer.Status, _ = api.Int(value)
		case "body":
			text, _ := api.String(value)
			if body := []byte(text); conch.Length(body) <= maxReplyBody {
				answer.Body = body
			}
		case "type":
			if text, _ := api.String(value); replyType().MatchString(text) {
				answer.Headers[0][1] = text
			}
		}
	})
	return answer, err == nil && 200 <= answer.Status && answer.Status <= 599
}

// conchStatus is status for a Conch gateway, which refuses an answer with a null.
func (c *computer) conchStatus(w http.ResponseWriter, r *http.Request) error {
	queued, err := c.Queue.Status(r.Context())
	if err != nil {
		return err
	}
	hooks, err := c.Conch.CountHooks(r.Context())
	if err != nil {
		return err
	}
	return api.JSON(w, http.StatusOK, struct {
		Protocol int    `json:"protocol"`
		KeyID    string `json:"keyId"`
		Depth    int64  `json:"depth"`
		Bytes    int64  `json:"bytes"`
		OldestAt *int64 `json:"oldestAt,omitempty"`
		Hooks    int    `json:"hooks"`
		MaxItems int64  `json:"maxItems"`
		TTLMs    int64  `json:"ttlMs"`
	}{protocol, c.Setup.KeyID(), queued.Deliveries, queued.Bytes, oldest(queued), hooks, c.Caps.Deliveries, max(c.TTL.Milliseconds(), 1)})
}

// conchFormat is the format of a Conch gateway.
type conchFormat struct{ *API }

func (conchFormat) hook(method, id, below string) (storage.Hook, bool) {
	if method != http.MethodGet && method != http.MethodPost || strings.Trim(below, "/") != "" {
		return storage.Hook{}, false
	}
	return conch.HookTag(id)
}

func (f conchFormat) maxBody() int64 { return min(f.MaxBody, conch.MaxEncoded) }

// maxPlaintext is what the memory budget and the caps of the queue are checked to have space for. Conch's quoting
// can need more.
func (f conchFormat) maxPlaintext() int64 { return PlaintextFor(f.MaxBody) }

func (f conchFormat) memory(body, headers int64) int64 {
	return footprint.Sealing(min(conch.EncodedFor(body+headers), f.maxPlaintext()))
}

func (f conchFormat) plaintext(r *http.Request, body []byte) ([]byte, error) {
	_, query, _ := strings.Cut(target(r), "?")
	sent := conch.Request{HookID: r.PathValue("id"), Method: r.Method, Query: query, Headers: r.Header, Body: body}
	switch encoded, err := sent.Encode(f.maxPlaintext()); {
	case errors.Is(err, conch.ErrQuery):
		return nil, &api.Error{Status: http.StatusRequestURITooLong, Message: err.Error()}
	case errors.Is(err, conch.ErrHeaders):
		return nil, &api.Error{Status: http.StatusRequestHeaderFieldsTooLarge, Message: err.Error()}
	case errors.Is(err, conch.ErrBody):
		return nil, &api.Error{Status: http.StatusRequestEntityTooLarge, Message: err.Error()}
	default:
		return encoded, err
	}
}
