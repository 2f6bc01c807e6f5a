package status

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

func TestDeadLettersAreGroupedByReasonWithoutDIDs(t *testing.T) {
	var s Routes
	early := time.Date(2026, 5, 4, 0, 0, 0, 0, time.UTC)
	late := early.Add(time.Hour)
	s.AddDeadLetters(DeadLetters{Reason: "the endpoint answered 403: did:web:a.example#relay", Count: 1, Newest: late})
	s.AddDeadLetters(DeadLetters{Reason: "the endpoint answered 403: did:web:b.example%3A8443:x#relay", Count: 1, Newest: early})
	s.AddDeadLetters(DeadLetters{Reason: "down: did:peer:2.Ez6L.SeyJ0#a; full: did:cid:x", Count: 1, Newest: early})
	s.AddDeadLetters(DeadLetters{Reason: "did:cid:x is unknown", Count: 1, Newest: early})
	want := []DeadLetters{{"the endpoint answered 403", 2, late, false}, {"down; full", 1, early, false}, {"is unknown", 1, early, false}}
	if !reflect.DeepEqual(s.DeadLetters, want) {
		t.Errorf("dead letters = %+v, want %+v", s.DeadLetters, want)
	}
}

func TestTooManyReasonsOfDeadLettersAreCountedTogether(t *testing.T) {
	var s Routes
	for i := range 10 * maxReasons {
		s.AddDeadLetters(DeadLetters{Reason: fmt.Sprint("reason ", i), Count: 1, Newest: time.Time{}})
	}
	if n := len(s.DeadLetters); n != maxReasons+1 || s.DeadLetters[maxReasons] != (DeadLetters{Reason: otherReasons, Count: 9 * maxReasons}) {
		t.Errorf("%d reasons, the last is %+v", n, s.DeadLetters[n-1])
	}
}
