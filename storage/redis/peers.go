package redis

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/holdmail/holdmail/ratelimit"
)

// Peers connects the relays that share a server. It sends messages, which can be lost, and gives locks.
//
// A nil *Peers stands for a relay that shares its store with no other: it sends nothing, and gets every lock.
type Peers struct {
	store  *Store
	name   string // a random name of this relay; it changes with each start
	queue  chan []byte
	queued atomic.Int64 // the size of the messages in queue
	topics map[string]func(text []byte)

	restarts int64 // Store.restarts at the last subscription; only Run uses it
}

const (
	// maxQueuedMessages is how many messages wait to be sent, and maxQueuedBytes their size. Further ones are dropped.
	maxQueuedMessages = 1024
	maxQueuedBytes    = 8 << 20
	// maxPublishBytes is the size of the messages that are sent at once, unless the first alone is larger.
	maxPublishBytes = 64 << 10
	// pingInterval is how often a subscription without messages is checked.
	pingInterval = 10 * time.Second
	// aloneInterval is how long a relay collects messages after no other relay has got the last ones.
	aloneInterval = 20 * time.Millisecond
	// retryInterval is how long a relay waits before it subscribes again.
	retryInterval = time.Second
)

func newPeers(s *Store) *Peers {
	return &Peers{store: s, name: rand.Text(), queue: make(chan []byte, maxQueuedMessages), topics: map[string]func([]byte){}}
}

// Peers returns the connection to the other relays on the server.
func (s *Store) Peers() *Peers { return s.peers }

// Hear makes f get the messages of a topic that other relays send, one after the other. f must not block, and
// not retain the text. Call Hear before Run.
func (p *Peers) Hear(topic string, f func(text []byte)) {
	if p != nil {
		p.topics[topic] = f
	}
}

// Tell sends a message to the other relays soon. It does not block. The message is lost for relays that are not
// connected at that moment, and for all of them if too many messages are waiting. Nothing is sent before Run.
func (p *Peers) Tell(topic string, text []byte) {
	if p == nil {
		return
	}
	message := appendPart(appendPart(nil, []byte(topic)), text)
	size := int64(len(message))
	if p.queued.Add(size) <= maxQueuedBytes {
		select {
		case p.queue <- message:
			return
		default:
		}
	}
	p.queued.Add(-size)
}

// Hold takes a lock, or keeps it, for the given time. It reports whether this relay has the lock. At most one
// relay has it, as long as it stops to rely on it in time.
func (p *Peers) Hold(ctx context.Context, lock string, d time.Duration) (bool, error) {
	if p == nil {
		return true, nil
	}
	r, err := p.store.call(ctx, "hold", lock, p.name, d.Milliseconds())
	if err != nil {
		return false, fmt.Errorf("taking the lock %s: %w", lock, err)
	}
	return r.number(0) == 1, nil
}

// Release gives a lock back if this relay has it.
func (p *Peers) Release(ctx context.Context, lock string) error {
	if p == nil {
		return nil
	}
	if _, err := p.store.call(ctx, "release", lock, p.name); err != nil {
		return fmt.Errorf("releasing the lock %s: %w", lock, err)
	}
	return nil
}

// States returns a text for each mailbox, which changes when a relay or the reference service stores mail there.
// It is never empty. It may stay the same if the reference service has also removed mail.
func (p *Peers) States(ctx context.Context, mailboxes []string) ([]string, error) {
	r, err := p.store.call(ctx, "states", anys(mailboxes)...)
	if err != nil {
		return nil, fmt.Errorf("looking for new mail: %w", err)
	}
	states := make([]string, len(mailboxes))
	for i := range states {
		states[i] = r.text(i)
	}
	return states, nil
}

// Run sends and receives messages until ctx ends. While the server cannot be reached, messages are lost. Run also
// keeps the clock and the totals in agreement with the other writers.
func (p *Peers) Run(ctx context.Context) {
	if p == nil {
		return
	}
	var g sync.WaitGroup
	defer g.Wait()
	g.Go(func() { p.store.runChecks(ctx) })
	for ctx.Err() == nil {
		if err := p.exchange(ctx); isDenied(err) {
			p.store.warnings.set(channelDenied, err)
		} else if ctx.Err() == nil {
			p.store.log.Debug("the connection to the other relays has ended", "cause", err)
		}
		pause(ctx, retryInterval, nil)
	}
}

const channelDenied = "Redis denies the channel of the relays, so they notice each other's mail late and may store a repeated envelope twice: " +
	"allow &holdmail:* +subscribe +publish"

// exchange sends and receives messages until the connection fails.
func (p *Peers) exchange(ctx context.Context) error {
	r, err := p.store.call(ctx, "channel")
	if err != nil {
		return err
	}
	channel := r.text(0)
	c, err := p.store.dial(ctx)
	if err != nil {
		return err
	}
	p.dropOutdated()
	subscription := redis.PubSubConn{Conn: c}
	if err := p.join(ctx, subscription, channel); err != nil {
		return errors.Join(err, c.Close())
	}
	ctx, end := context.WithCancelCause(ctx)
	var g sync.WaitGroup
	g.Go(func() { end(p.receive(subscription)) })
	err = p.send(ctx, subscription, channel)
	_ = c.Close() // ends receive
	g.Wait()
	return err
}

// join subscribes to the channel, and makes sure that this relay may send to it.
func (p *Peers) join(ctx context.Context, subscription redis.PubSubConn, channel string) error {
	if err := subscription.Subscribe(channel); err != nil {
		return err
	}
	if err, failed := subscription.ReceiveWithTimeout(callTimeout).(error); failed {
		return err
	}
	if _, err := p.publish(ctx, channel, []byte(p.name)); err != nil { // a batch without messages
		return err
	}
	p.store.warnings.set(channelDenied, nil)
	return nil
}

// dropOutdated empties the queue after a restart or a failover, because its messages may announce writes that are lost.
func (p *Peers) dropOutdated() {
	if now := p.Restarts(); now != p.restarts {
		p.restarts = now
		for _, message := range drain(p.queue) {
			p.queued.Add(-int64(len(message)))
		}
	}
}

// receive passes messages on until the connection ends.
func (p *Peers) receive(c redis.PubSubConn) error {
	for {
		switch v := c.ReceiveWithTimeout(2 * pingInterval).(type) {
		case error:
			return v
		case redis.Message:
			p.hear(v.Data)
		}
	}
}

// send sends what is in the queue, and keeps the subscription alive, until ctx ends.
func (p *Peers) send(ctx context.Context, subscription redis.PubSubConn, channel string) error {
	ping := time.NewTicker(pingInterval)
	defer ping.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ping.C:
			if err := subscription.Ping(""); err != nil {
				return err
			}
		case first := <-p.queue:
			listeners, err := p.publish(ctx, channel, p.batch(first))
			if err != nil {
				return err
			}
			if listeners == 1 && len(p.queue) < maxQueuedMessages/2 {
				pause(ctx, aloneInterval, nil)
			}
		}
	}
}

// batch returns a message with first and those that wait behind it.
func (p *Peers) batch(first []byte) []byte {
	all := slices.Concat([]byte(p.name), first)
	defer func() { p.queued.Add(int64(len(p.name) - len(all))) }()
	for len(all) < maxPublishBytes {
		select {
		case next := <-p.queue:
			all = append(all, next...)
		default:
			return all
		}
	}
	return all
}

// publish sends a message, and returns how many relays get it, including this one.
func (p *Peers) publish(ctx context.Context, channel string, message []byte) (listeners int, err error) {
	c, err := p.store.connect(ctx)
	if err != nil {
		return 0, err
	}
	defer p.store.release(c)
	return redis.Int(c.Do("PUBLISH", channel, message))
}

// hear passes on the messages in a batch from another relay.
func (p *Peers) hear(batch []byte) {
	if len(batch) < len(p.name) || bytes.HasPrefix(batch, []byte(p.name)) {
		return
	}
	for rest := batch[len(p.name):]; len(rest) > 0; {
		var topic, text []byte
		var ok bool
		if topic, rest, ok = cutPart(rest); !ok {
			return
		}
		if text, rest, ok = cutPart(rest); !ok {
			return
		}
		if f := p.topics[string(topic)]; f != nil {
			f(text)
		}
	}
}

// appendPart appends part and, before it, its length.
func appendPart(to, part []byte) []byte {
	return append(binary.AppendUvarint(to, uint64(len(part))), part...)
}

// cutPart returns the first part and what comes after it.
func cutPart(from []byte) (part, rest []byte, ok bool) {
	size, n := binary.Uvarint(from)
	if n <= 0 || size > uint64(len(from)-n) {
		return nil, nil, false
	}
	end := n + int(size)
	return from[n:end], from[end:], true
}

// Document is a text that all relays on a server share. The caller limits its size.
type Document struct {
	store *Store
	name  string
}

// Document returns the document with this name, which may be empty.
func (p *Peers) Document(name string) *Document { return &Document{p.store, name} }

// Read returns the text and its version. The text is nil if it has the version known. An empty document has
// the version "".
func (d *Document) Read(ctx context.Context, known string) (text []byte, version string, err error) {
	r, err := d.store.call(ctx, "document", d.name, known)
	if err != nil {
		return nil, "", fmt.Errorf("reading the shared %s: %w", d.name, err)
	}
	version = r.text(0)
	if version == known {
		return nil, version, nil
	}
	return append([]byte{}, r.bytes(1)...), version, nil
}

// Write replaces the text, which gets a new version. It returns storage.ErrChanged if version is not the last one.
func (d *Document) Write(ctx context.Context, text []byte, version string) error {
	if _, err := d.store.call(ctx, "replace_document", d.name, version, rand.Text(), text); err != nil {
		return fmt.Errorf("writing the shared %s: %w", d.name, err)
	}
	return nil
}

// Confirm returns nil once enough replicas have the present text.
func (d *Document) Confirm(ctx context.Context) error { return d.store.Confirm(ctx) }

// TakeTurn lets the relays do something at most once in an interval, for events such as the arrival of mail. It
// returns zero if this relay is to do it now, and otherwise how long to wait. done means that a relay has done it
// since the event, which was so long ago.
func (p *Peers) TakeTurn(ctx context.Context, name string, ago, interval time.Duration) (wait time.Duration, done bool, err error) {
	r, err := p.store.call(ctx, "take_turn", name, ago.Milliseconds(), interval.Milliseconds())
	if err != nil {
		return 0, false, fmt.Errorf("asking whose turn it is: %w", err)
	}
	if r.number(0) < 0 {
		return 0, true, nil
	}
	return time.Duration(r.number(0)) * time.Millisecond, false, nil
}

// Spend charges budgets that all relays on the server share. See ratelimit.Counter.
func (p *Peers) Spend(ctx context.Context, charges []ratelimit.Charge) *ratelimit.Answer {
	c, err := p.store.pool.GetContext(ctx)
	if err != nil {
		return nil // the next call that needs the server logs why
	}
	defer p.store.release(c)
	r, err := run(withDeadline(ctx, c), "spend", 0, nil, chargeArguments(charges)...)
	if err != nil {
		p.store.log.Debug("the budgets temporarily cannot be shared with other relays", "cause", err)
		return nil
	}
	a := &ratelimit.Answer{Granted: r.number(0) == 1}
	for i := range charges {
		a.UntilFull = append(a.UntilFull, time.Duration(r.number(1+i))*time.Microsecond)
	}
	return a
}

func chargeArguments(charges []ratelimit.Charge) (all []any) {
	for _, c := range charges {
		all = append(all, c.Budget, c.Source.String(), c.Window.Microseconds(), c.Spent.Microseconds(), c.Wanted.Microseconds())
	}
	return all
}
