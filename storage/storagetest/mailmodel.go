package storagetest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdmail/holdmail/storage"
)

// mailModel is a simple model of an engine's mail.
type mailModel struct {
	kept      []modelMessage
	all       []modelMessage // including removed ones
	envelopes int
	now       time.Duration
	caps      storage.Caps
	shares    storage.Shares
}

type modelMessage struct {
	recipient, id string
	*modelEnvelope
}

type modelEnvelope struct {
	number  int // messages are numbered in the order of arrival
	body    string
	size    int64 // each copy counts with this size
	source  storage.Source
	expires time.Duration
	note    []byte
}

func (p *mailModel) live(recipient string) (live []modelMessage) {
	for _, c := range p.kept {
		if c.recipient == recipient && p.now < c.expires {
			live = append(live, c)
		}
	}
	return live
}

// noted returns the envelopes with a note that have not expired.
func (p *mailModel) noted() (noted []*modelEnvelope) {
	for _, c := range p.kept {
		if c.note != nil && p.now < c.expires && !slices.Contains(noted, c.modelEnvelope) {
			noted = append(noted, c.modelEnvelope)
		}
	}
	return noted
}

// add adds envelopes without the ids of their messages, or none if they do not fit.
func (p *mailModel) add(envelopes []storage.Envelope) (added [][]modelMessage, fits bool) {
	before := slices.Clone(p.kept)
	for _, e := range envelopes {
		size := int64(len(e.Body))
		if e.Note != nil {
			size += int64(len(e.Note)) + storage.NoteGrowth
		}
		if !p.fits(e.Recipients, e.Source, size) {
			p.kept = before
			return nil, false
		}
		p.envelopes++
		m := &modelEnvelope{p.envelopes, string(e.Body), size, e.Source, p.now + cmp.Or(e.TTL, time.Hour), e.Note}
		var copies []modelMessage
		for _, r := range e.Recipients {
			copies = append(copies, modelMessage{recipient: r, modelEnvelope: m})
		}
		p.kept, added = append(p.kept, copies...), append(added, copies)
	}
	return added, true
}

// named sets the ids of the messages that were added last.
func (p *mailModel) named(added [][]modelMessage, ids [][]string) {
	p.kept = p.kept[:len(p.kept)-len(slices.Concat(added...))]
	for i, copies := range added {
		for j, c := range copies {
			c.id = ids[i][j]
			p.kept, p.all = append(p.kept, c), append(p.all, c)
		}
	}
}

// after returns the recipient's messages that arrived after c.
func (p *mailModel) after(c modelMessage) (later []modelMessage) {
	for _, l := range p.live(c.recipient) {
		if l.number > c.number {
			later = append(later, l)
		}
	}
	return later
}

// fits reports whether a deposit is below the caps and the shares. Expired mail does not count,
// because the engine removes it before it refuses a deposit.
func (p *mailModel) fits(recipients []string, from storage.Source, size int64) bool {
	caps, store, mailbox := p.caps, p.shares.Source, p.shares.SourceMailbox
	if from.Onion {
		store, mailbox = p.shares.Onion, p.shares.OnionMailbox
	}
	var inStore storage.Totals // it counts only the mail from this source
	for _, r := range modelNames {
		var inMailbox storage.Totals
		if slices.Contains(recipients, r) {
			inMailbox = storage.Totals{Bytes: size, Messages: 1}
		}
		for _, c := range p.live(r) {
			if c.source == from {
				inMailbox.Bytes, inMailbox.Messages = inMailbox.Bytes+c.size, inMailbox.Messages+1
			}
		}
		inStore.Bytes, inStore.Messages = inStore.Bytes+inMailbox.Bytes, inStore.Messages+inMailbox.Messages
		if from != (storage.Source{}) && slices.Contains(recipients, r) && (inMailbox.Bytes > mailbox.Bytes || inMailbox.Messages > mailbox.Messages) {
			return false
		}
	}
	if from != (storage.Source{}) && (inStore.Bytes > store.Bytes || inStore.Messages > store.Messages) {
		return false
	}
	var bytes, messages int64
	for _, r := range modelNames {
		var used, count int64
		for _, c := range p.live(r) {
			used, count = used+c.size, count+1
		}
		if slices.Contains(recipients, r) {
			used, count = used+size, count+1
			if used > caps.RecipientBytes || count > caps.RecipientMessages {
				return false
			}
		}
		bytes, messages = bytes+used, messages+count
	}
	return bytes <= caps.TotalBytes && messages <= caps.TotalMessages
}

var modelNames = []string{"ann", "bob", "cid"}

// drawEnvelopes returns envelopes of many kinds.
func drawEnvelopes(r *rapid.T, p *mailModel, least, most int) []storage.Envelope {
	from := rapid.SampledFrom([]storage.Source{{}, {}, {Name: "one"}, {Onion: true}}).Draw(r, "from")
	envelopes := make([]storage.Envelope, rapid.IntRange(least, most).Draw(r, "envelopes"))
	for i := range envelopes {
		size := rapid.SampledFrom([]int{0, 20, 600, 2048, 5000, 40_000}).Draw(r, "size")
		envelopes[i] = storage.Envelope{
			Recipients: rapid.SliceOfNDistinct(rapid.SampledFrom(modelNames), 1, 3, rapid.ID).Draw(r, "to"),
			Body:       []byte(body(fmt.Sprint("message ", p.envelopes, i), size)),
			Source:     from,
			TTL:        rapid.SampledFrom([]time.Duration{0, 0, 0, time.Hour, 10 * time.Minute, 3 * time.Hour}).Draw(r, "ttl"),
			Note:       drawNote(r),
		}
	}
	return envelopes
}

func drawNote(r *rapid.T) []byte {
	return rapid.SampledFrom([][]byte{nil, nil, {}, []byte("note"), bytes.Repeat([]byte("long note"), 100)}).Draw(r, "note")
}

// testModel makes random calls and compares every result with a mailModel.
func testModel(t *testing.T, open Open) {
	caps := storage.Caps{RecipientBytes: 60_000, TotalBytes: 100_000, RecipientMessages: 8, TotalMessages: 14, Challenges: 1}
	shares := storage.Shares{
		Source: storage.Totals{Bytes: 50_000, Messages: 7}, SourceMailbox: storage.Totals{Bytes: 42_000, Messages: 4},
		Onion: storage.Totals{Bytes: 45_000, Messages: 5}, OnionMailbox: storage.Totals{Bytes: 44_000, Messages: 3},
	}
	rapid.Check(t, func(r *rapid.T) {
		b := open.open(t, func(o *storage.Options) { o.Caps, o.Shares = caps, shares })
		defer b.Close()
		p := &mailModel{caps: caps, shares: shares}
		r.Repeat(map[string]func(*rapid.T){
			"deposit": func(r *rapid.T) {
				envelopes := drawEnvelopes(r, p, 1, 3)
				ids, err := b.Mail.AddAll(b.Context(), envelopes)
				added, fits := p.add(envelopes)
				if fits != (err == nil) || (err != nil && !errors.Is(err, storage.ErrFull)) {
					r.Fatalf("a deposit of %d envelopes: %v; the model says it fits: %v", len(envelopes), err, fits)
				}
				p.named(added, ids)
			},
			"settle": func(r *rapid.T) {
				noted := p.noted()
				if len(noted) == 0 {
					return
				}
				at := rapid.IntRange(0, len(noted)-1).Draw(r, "which")
				e := noted[at]
				s := storage.Settlement{
					Note:   drawNote(r),
					Remove: rapid.SliceOfDistinct(rapid.SampledFrom(modelNames), rapid.ID).Draw(r, "remove"),
					Add:    drawEnvelopes(r, p, 0, 2),
				}
				s.Note = s.Note[:min(len(s.Note), int(e.size)-len(e.body))]
				ids, err := b.Notes.Settle(b.Context(), b.notes()[at].ID, s)
				before := slices.Clone(p.kept)
				p.kept = slices.DeleteFunc(p.kept, func(c modelMessage) bool {
					return c.modelEnvelope == e && slices.Contains(s.Remove, c.recipient)
				})
				for i := range s.Add {
					s.Add[i].Source = e.source
				}
				added, fits := p.add(s.Add)
				if fits != (err == nil) || (err != nil && !errors.Is(err, storage.ErrFull)) {
					r.Fatalf("Settle with %d new envelopes: %v; the model says it fits: %v", len(s.Add), err, fits)
				}
				if !fits {
					p.kept = before
					return
				}
				e.note = s.Note
				p.named(added, ids)
			},
			"remove": func(r *rapid.T) {
				name := rapid.SampledFrom(modelNames).Draw(r, "name")
				var ids []string
				want := 0
				for i, c := range slices.Backward(p.kept) {
					if rapid.Bool().Draw(r, "this one") {

						ids = append(ids, c.id)
						if c.recipient == name {
							if p.now < c.expires {
								want++
							}
							p.kept = slices.Delete(p.kept, i, i+1)
						}
					}
				}
				if got, err := b.Mail.Remove(t.Context(), name, ids); got != want || err != nil {
					r.Fatalf("Remove(%s, %d ids) = %d, %v; want %d", name, len(ids), got, err, want)
				}
			},
			"page": func(r *rapid.T) {
				if len(p.all) == 0 {
					return
				}
				c := rapid.SampledFrom(p.all).Draw(r, "after")
				got, want := b.listAfter(c.recipient, c.id), p.after(c)
				if !slices.EqualFunc(got, want, func(l readMessage, w modelMessage) bool { return l.id == w.id && l.body == w.body }) {
					r.Fatalf("%s has %d messages after one; want %d", c.recipient, len(got), len(want))
				}
			},
			"wait": func(r *rapid.T) {
				d := time.Duration(rapid.IntRange(1, 40).Draw(r, "minutes")) * time.Minute
				p.now += d
				b.clock.Advance(d)
			},
			"step the clock": func(r *rapid.T) {
				b.clock.Step(time.Duration(rapid.IntRange(-100_000, 100_000).Draw(r, "hours")) * time.Hour)
			},
			"": func(r *rapid.T) {
				for _, name := range modelNames {
					got, want := b.list(name), p.live(name)
					if len(got) != len(want) {
						r.Fatalf("%s has %d messages; want %d", name, len(got), len(want))
					}
					for i := range got {
						if got[i].id != want[i].id || got[i].body != want[i].body {
							r.Fatalf("message %d of %s is %s %s; want %s %s", i, name, got[i].id, brief(got[i].body), want[i].id, brief(want[i].body))
						}
					}
				}
				got, want := b.notes(), p.noted()
				if !slices.EqualFunc(got, want, func(e storage.NotedEnvelope, w *modelEnvelope) bool {
					return bytes.Equal(e.Note, w.note) && e.Left == w.expires-p.now && b.read(storage.Message{Size: e.Size, Body: e.Body}).body == w.body
				}) {
					r.Fatalf("there are %d notes; want %d", len(got), len(want))
				}
				b.totals()
			},
		})
	})
}
