package localpage

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSecretsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := secrets{life: linkLife}
		used, late := s.add(), s.add()
		time.Sleep(linkLife - 1)
		if !s.renew(used) {
			t.Error("a secret expired early")
		}
		time.Sleep(time.Nanosecond)
		if !s.spend(used) || s.spend(used) {
			t.Error("a secret that was used expired, or works after it was spent")
		}
		if s.renew(late) || s.spend(late) {
			t.Error("a secret did not expire")
		}
	})
}

func TestNewLinksReplaceTheOldest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := secrets{life: linkLife}
		first := s.add()
		time.Sleep(time.Nanosecond)
		second := s.add()
		for range maxSecrets - 1 {
			time.Sleep(time.Nanosecond)
			s.add()
		}
		if len(s.until) != maxSecrets || s.spend(first) || !s.spend(second) {
			t.Errorf("%d secrets are valid; want %d, without the first", len(s.until), maxSecrets)
		}
	})
}
