package status

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

func TestDeadLettersAreGroupedByReasonWithoutDIDs(t *testing.T) {
	var s Snapshot
	early := time.Date(2026, 5, 4, 0, 0, 0, 0, time.UTC)
	late := early.Add(time.Hour)
	s.AddDeadLetter("the endpoint answered 403: did:web:a.example#relay", late)
	s.AddDeadLetter("the endpoint answered 403: did:web:b.example%3A8443:x#relay", early)
	s.AddDeadLetter("down: did:peer:2.Ez6L.SeyJ0#a; full: did:cid:x", early)
	s.AddDeadLetter("did:cid:x is unknown", early)
	want := []DeadLetters{{"the endpoint answered 403", 2, late, false}, {"down; full", 1, early, false}, {"is unknown", 1, early, false}}
	if !reflect.DeepEqual(s.DeadLetters, want) {
		t.Errorf("dead letters = %+v, want %+v", s.DeadLetters, want)
	}
}

func TestTooManyReasonsOfDeadLettersAreCountedTogether(t *testing.T) {
	var s Snapshot
	for i := range 10 * maxReasons {
		s.AddDeadLetter(fmt.Sprint("reason ", i), time.Time{})
	}
	if n := len(s.DeadLetters); n != maxReasons+1 || s.DeadLetters[maxReasons] != (DeadLetters{Reason: otherReasons, Count: 9 * maxReasons}) {
		t.Errorf("%d reasons, the last is %+v", n, s.DeadLetters[n-1])
	}
}
