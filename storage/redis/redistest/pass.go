package redistest

import (
	"testing"
	"time"
)

// passScript moves back everything that is a time of the server's clock, apart from leases.
const passScript = `
local passed = tonumber(ARGV[1])
for _, key in ipairs(redis.call('KEYS', '*')) do
  local left = redis.call('PTTL', key)
  if left >= 0 then redis.call('PEXPIRE', key, string.format('%.0f', left - passed)) end
end
for _, field in ipairs({'mark time', 'skew', 'next skew'}) do
  if redis.call('HEXISTS', 'holdmail:store', field) == 1 then redis.call('HINCRBY', 'holdmail:store', field, '-' .. ARGV[1]) end
end
for _, member in ipairs(redis.call('ZRANGE', 'holdmail:early', 0, -1)) do redis.call('ZINCRBY', 'holdmail:early', -passed, member) end`

// Pass makes the keys look as if the clock of the server had advanced by d. Those with less time left are deleted.
func (s *Server) Pass(t testing.TB, d time.Duration) {
	t.Helper()
	s.Do(t, "EVAL", passScript, 0, d.Milliseconds())
}
