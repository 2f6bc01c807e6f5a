package redis_test

import (
	"testing"

	"github.com/holdmail/holdmail/storage/redis"
)

func TestShownAddressHasNoPassword(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"redis://localhost:6379":                                   "redis://localhost:6379",
		"rediss://ann:secret@redis.example/2":                      "rediss://redis.example/2",
		"redis://secret@redis.example":                             "redis://redis.example",
		"unix://:secret@/run/redis.sock":                           "unix:///run/redis.sock",
		"redis-sentinel://:p@a:1,b/3?sentinelPassword=secret#mail": "redis-sentinel://a:1,b/3#mail",
		"rediss-sentinel://[::1]:1,b#mail":                         "rediss-sentinel://[::1]:1,b#mail",
		"redis-sentinel://a,b/0":                                   "",
		"redis-sentinel://a,,b/0#mail":                             "",
		"redis-sentinel://a:x/0#mail":                              "",
		"redis-sentinel://#mail":                                   "",
		"redis://a,b/0":                                            "",
		"http://localhost":                                         "",
		"redis:localhost":                                          "",
		"redis://localhost/mail":                                   "",
		"unix://run/redis.sock":                                    "",
		"localhost:6379":                                           "redis://localhost:6379",
		"":                                                         "",
	} {
		if got := redis.Shown(url); got != want {
			t.Errorf("Shown(%q) = %q; want %q", url, got, want)
		}
	}
}
