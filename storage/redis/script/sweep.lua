-- The key of a message ends by the clock of Redis, and its copy by the age of the store. The skew is that clock minus
-- the age. It grows by the time of a power cut, and the keys of older mail then end before their copies expire.
--
-- A sweep that finds the skew grown measures all keys once. holdmail:early then has those that end early, by the
-- time of Redis. No other key ends before the expiry of its copy plus the field skew of the store. The copies keep
-- their expiry, because the clock of Redis may be wrong and go back.

local max_growth, max_measured = 1000, 500

-- measure drops a copy if its message is gone, and otherwise records whether its key ends early.
local function measure(member)
  local id, recipient = copy_in(member)
  local time, expires = server_time(), call('ZSCORE', 'holdmail:expiry', member)
  local ttl = call('PTTL', message_key(recipient, id))
  if expires and ttl >= 0 and now + ttl < expires - tolerance then
    call('ZADD', 'holdmail:early', time + ttl, member)
    return
  end
  if expires and ttl == -2 then drop_copy(recipient, id) end
  call('ZREM', 'holdmail:early', member)
end

-- measure_due measures the keys that have reached their early end, and returns how many.
local function measure_due()
  local due = call('ZRANGEBYSCORE', 'holdmail:early', '-inf', '(' .. server_time(), 'LIMIT', 0, max_measured)
  if #due > 0 then use_reserve() end
  for _, member in ipairs(due) do measure(member) end
  return #due
end

-- measure_page measures the next keys if the skew has grown, and returns how many. The store has the progress, so that
-- any relay can go on.
local function measure_page()
  local lowest, done, next_skew = unpack(call('HMGET', 'holdmail:store', 'skew', 'measured until', 'next skew'))
  local skew = server_time() - now
  if not done and (not lowest or skew <= lowest + max_growth) then return 0 end
  use_reserve()
  next_skew = next_skew or string.format('%.0f', skew)
  local after = '(' .. (done or 0)
  local last = call('ZRANGEBYSCORE', 'holdmail:expiry', after, '+inf', 'WITHSCORES', 'LIMIT', max_measured, 1)[2]
  local page = call('ZRANGEBYSCORE', 'holdmail:expiry', after, last or '+inf') -- with all that have the last score
  for _, member in ipairs(page) do measure(member) end
  if last then
    call('HSET', 'holdmail:store', 'measured until', last, 'next skew', next_skew)
  else
    call('HSET', 'holdmail:store', 'skew', next_skew)
    call('HDEL', 'holdmail:store', 'measured until', 'next skew')
  end
  return #page
end

-- expire does a part of a sweep, and returns 0 if nothing was left to do. It then has only read.
function calls.expire()
  local n = 0
  if is_expired('holdmail:expiry') or is_expired('holdmail:extras') then
    use_reserve()
    n = expire(1000)
    if n == 0 then n = forget_extras(1000) end
  end
  if n == 0 then n = measure_page() end
  if n == 0 then n = measure_due() end
  if n > 0 then save() end
  return {'ok', n}
end
