-- The index of the policies has the bytes that they count with, in all and by source, and the scopes that have a
-- persona, by recipient. Relays of older versions change policies without the index, and raise the version as all do. So
-- the index is valid only with the stamp of the current version. Otherwise a relay makes it again from all records.
-- The first argument of a call that uses it is how many bytes a record counts at least.

local record_bytes, no_persona = 256, 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855' -- the hash of ''

local function stamp(version, min) return string.format('%.0f %.0f %.0f', version, min, call('HLEN', 'holdmail:policies')) end

-- policy_index returns the version of the policies, and their bytes if the index is valid.
local function policy_index(min)
  local version, stamped, bytes = unpack(call('HMGET', 'holdmail:store', 'policies', 'policies indexed', 'policy bytes'))
  version = tonumber(version or 0)
  if stamped == stamp(version, min) then return version, tonumber(bytes) end
  if not stamped and call('EXISTS', 'holdmail:policies', 'holdmail:policies:sources') == 0 then return version, 0 end
  return version, nil
end

local function drop_policy_index() call('HSET', 'holdmail:store', 'policies indexed', '') end

local function save_policy_index(version, min, bytes)
  call('HSET', 'holdmail:store', 'policies', version, 'policies indexed', stamp(version, min), 'policy bytes', bytes)
end

local function by_recipient(scope) return scope:sub(65) .. scope:sub(1, 64) end

-- index_policy adds a record to the index if n is 1, and takes it out if n is -1. It returns the change of the bytes.
local function index_policy(scope, p, n, min)
  if p.size < 0 then return 0 end
  local bytes = n * math.max(record_bytes + p.size, min)
  if call('HINCRBY', 'holdmail:policies:sources', p.from, bytes) == 0 then call('HDEL', 'holdmail:policies:sources', p.from) end
  if scope:sub(1, 64) == no_persona then return bytes end
  if n > 0 then
    call('ZADD', 'holdmail:policies:personas', 0, by_recipient(scope))
  else
    call('ZREM', 'holdmail:policies:personas', by_recipient(scope))
  end
  return bytes
end
