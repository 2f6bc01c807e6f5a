//go:build slow

package e2e

import (
	"testing"

	"github.com/holdmail/holdmail/storage/redis/redistest"
)

func TestRelaysOnOneRedisKeepAllPromises(t *testing.T) {
	newLoad(t, 3, 2000, redistest.New(t)).run(t)
}
