-- totals are read when they are needed and written by save. A refused call drops its changes.
local totals, stored = {}, {}

-- read reads fields that will be needed, with one command.
local function read(key, ...)
  if totals[key] then return end
  totals[key], stored[key] = {}, {}
  for i, raw in ipairs(call('HMGET', key, ...)) do
    local field, n = select(i, ...), tonumber(raw or 0)
    totals[key][field], stored[key][field] = n, n
  end
end

local function total(key, field)
  if not totals[key] then read(key, field) end
  if not totals[key][field] then
    local n = tonumber(call('HGET', key, field) or 0)
    totals[key][field], stored[key][field] = n, n
  end
  return totals[key][field]
end

local function count(key, part, size, n)
  local bytes, messages = total(key, part .. 'bytes') + size, total(key, part .. 'messages') + n
  totals[key][part .. 'bytes'], totals[key][part .. 'messages'] = bytes, messages
end

-- save writes the totals that have changed. Those of zero are deleted, so that what is gone leaves nothing.
local function save()
  for key, fields in pairs(totals) do
    local zero, others = {}, {}
    for field, n in pairs(fields) do
      local changed = n ~= stored[key][field]
      if changed and n == 0 then zero[#zero + 1] = field end
      if changed and n ~= 0 then
        others[#others + 1] = field
        others[#others + 1] = string.format('%.0f', n)
      end
      stored[key][field] = n
    end
    if #zero > 0 then call('HDEL', key, unpack(zero)) end
    if #others > 0 then call('HSET', key, unpack(others)) end
  end
  save_clock()
end

-- within reports whether n more records of size bytes in all are below a limit. Without numbers there is
-- no limit.
local function within(key, part, size, n, limit)
  return limit.bytes == 0 and limit.messages == 0 or
    total(key, part .. 'bytes') + size <= limit.bytes and total(key, part .. 'messages') + n <= limit.messages
end

local function limit() return {bytes = number(), messages = number()} end

-- is_expired reports whether a record in an index by expiry has expired.
local function is_expired(key) return #call('ZRANGEBYSCORE', key, '-inf', now, 'LIMIT', 0, 1) > 0 end
