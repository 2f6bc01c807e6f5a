package changes

import (
	"slices"
	"strconv"
	"testing"
)

func TestEachKeyComesOnceInTheOrderOfTheFile(t *testing.T) {
	s := New("log", "rows")
	for _, k := range []Key{{"rows", "a"}, {"other", "c"}, {"log", "b"}, {"log", "a"}, {"log", "b"}} {
		s.Add([]byte(k.Tree), []byte(k.Key))
	}
	if got, want := s.Sorted(), []Key{{"log", "a"}, {"log", "b"}, {"rows", "a"}}; !slices.Equal(got, want) {
		t.Errorf("Sorted = %v, want %v", got, want)
	}
}

func TestASetThatOverflowsStaysLost(t *testing.T) {
	s := New("log")
	for n := 1; n <= maxChanges+2; n++ {
		s.Add([]byte("log"), []byte(strconv.Itoa(n)))
		if lost := n > maxChanges; s.Lost() != lost || (s.Len() == 0) != lost {
			t.Fatalf("after %d keys it has %d, and Lost = %v; want %v", n, s.Len(), s.Lost(), lost)
		}
	}
}

func TestABucketThatIsReplacedLosesTheSet(t *testing.T) {
	for name, want := range map[string]bool{"log": true, "other": false} {
		s := New("log")
		if s.Add(nil, []byte(name)); s.Lost() != want {
			t.Errorf("after a change to the bucket %s, Lost = %v; want %v", name, s.Lost(), want)
		}
	}
}
