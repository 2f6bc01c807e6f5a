//go:build slow

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

// copyTo is an action that keeps a message here, and sends a copy to a relay.
func copyTo(did string) extra {
	return plan(extra{
		"id": "copy", "type": "Store",
		"targets": []extra{
			{"service_did": here, "service_id": "#cache", "priority": 1, "weight": 1},
			{"service_did": did, "service_id": "#cache", "priority": 0, "weight": 1},
		},
		"placement": extra{"desired_replicas": 2, "required_replicas": 1, "selection": "Priority"},
	})
}

// awaitSender returns the relay that sends for all.
func awaitSender(t *testing.T, relays []*relay) (sender *relay) {
	t.Helper()
	eventually(t, time.Minute, func() (bool, string) {
		i := slices.IndexFunc(relays, func(r *relay) bool { return strings.Contains(r.log.String(), "carries out the delivery policies") })
		if i >= 0 {
			sender = relays[i]
		}
		return i >= 0, "no relay sends"
	})
	return sender
}

// letters are envelopes for one wallet, in the order of their deposits.
type letters struct {
	owner wallet
	sent  []string
}

// deposit deposits more envelopes, at one relay after the other.
func (l *letters) deposit(t *testing.T, count int, relays []*relay) {
	t.Helper()
	for i := range count {
		packed := envelope(700, fmt.Sprint(len(l.sent)), l.owner)
		if _, err := relays[i%len(relays)].deposit(packed); err != nil {
			t.Fatal(err)
		}
		l.sent = append(l.sent, string(packed))
	}
}

func TestCopiesArriveWhenTheSendingRelayIsKilled(t *testing.T) {
	t.Parallel()
	testFailingSender(t, syscall.SIGKILL, nil)
}

func TestCopiesArriveWhenTheSendingRelayStopsForAWhile(t *testing.T) {
	t.Parallel()
	testFailingSender(t, syscall.SIGSTOP, func(r *relay) {
		if err := r.cmd.Process.Signal(syscall.SIGCONT); err != nil {
			t.Fatal(err)
		}
	})
}

// testFailingSender sends a signal to the relay that sends for all, in the middle of 200 copies. It calls
// revive, if not nil, when they have arrived.
func testFailingSender(t *testing.T, fail syscall.Signal, revive func(*relay)) {
	const copies = 200
	ca, l := newCertificateAuthority(t), letters{owner: newWallet(t)}
	relays, friend := startSharing(t, 3, "SSL_CERT_FILE="+ca.File, atHome), startCounted(t, ca)
	relays[0].setRules(t, l.owner, ofDID(l.owner), 1, rule("", copyTo(friend.did())))
	sender := awaitSender(t, relays)
	others := slices.DeleteFunc(slices.Clone(relays), func(r *relay) bool { return r == sender })
	l.deposit(t, copies, others)
	friend.awaitRequests(t, copies/4)
	if err := sender.cmd.Process.Signal(fail); err != nil {
		t.Fatal(err)
	}
	if len(friend.requests()) >= copies {
		t.Fatal("all copies had arrived before the relay failed")
	}
	friend.awaitRequests(t, copies)
	if revive != nil {
		revive(sender)
		others = relays
	}
	l.deposit(t, copies/10, others)
	l.awaitAt(t, friend)
}

func TestCopiesArriveAfterACrashOfRedis(t *testing.T) {
	t.Parallel()
	const copies = 200
	server := redistest.New(t)
	server.Start(t)
	ca, l := newCertificateAuthority(t), letters{owner: newWallet(t)}
	relays, friend := startSharingOn(t, server, 2, "SSL_CERT_FILE="+ca.File, atHome), startCounted(t, ca)
	relays[0].setRules(t, l.owner, ofDID(l.owner), 1, rule("", copyTo(friend.did())))
	l.deposit(t, copies, relays)
	friend.awaitRequests(t, copies/4)
	server.Kill(t)
	server.Start(t)
	l.awaitAt(t, friend)
}

// awaitAt waits until a relay has all envelopes, and fails the test unless they have come in order.
func (l *letters) awaitAt(t *testing.T, friend *countedRelay) {
	t.Helper()
	countDown(t, 2*time.Minute, func() (int, string) {
		mail, err := friend.fetch(l.owner)
		return max(len(l.sent)-len(mail), len(mail)-len(l.sent)), fmt.Sprintf("the friend has %d of %d messages (%v)", len(mail), len(l.sent), err)
	})
	wantInOrder(t, friend.requests(), l.sent)
}

// wantInOrder fails the test unless the requests have all envelopes in their order. Only those that were on their
// way when a relay failed may come twice.
func wantInOrder(t *testing.T, requests, sent []string) {
	t.Helper()
	var first []string
	for _, packed := range requests {
		if !slices.Contains(first, packed) {
			first = append(first, packed)
		}
	}
	if !slices.Equal(first, sent) {
		t.Error("the copies have not arrived in the order of the deposits")
	}
	if again := len(requests) - len(sent); again > 5 {
		t.Errorf("%d requests were repeated, want 1", again)
	}
}
