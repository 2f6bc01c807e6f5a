-- totals are read when they are needed. A refused call drops its changes, and any other saves them. A batch writes what
-- its calls have saved once, at its end.
local totals, stored, in_batch = {}, {}, false
local unsaved, unsaved_length = {}, 0 -- for each change: the totals of a key, the field, and its number before
local with_totals -- a function that writes something else, or nil

-- read reads fields that will be needed, with one command.
local function read(key, ...)
  if totals[key] then return end
  local fields, raw, found, before = {...}, call('HMGET', key, ...), {}, {}
  for i = 1, #fields do
    local n = tonumber(raw[i] or 0)
    found[fields[i]], before[fields[i]] = n, n
  end
  totals[key], stored[key] = found, before
end

local function total(key, field)
  if not totals[key] then read(key, field) end
  local n = totals[key][field]
  if not n then
    n = tonumber(call('HGET', key, field) or 0)
    totals[key][field], stored[key][field] = n, n
  end
  return n
end

local function change(key, field, by)
  local n = total(key, field)
  local fields, at = totals[key], unsaved_length
  unsaved[at + 1], unsaved[at + 2], unsaved[at + 3], unsaved_length = fields, field, n, at + 3
  fields[field] = n + by
end

local function count(key, part, size, n)
  change(key, part .. 'bytes', size)
  change(key, part .. 'messages', n)
end

local function drop_changes()
  for at = unsaved_length, 3, -3 do unsaved[at - 2][unsaved[at - 1]] = unsaved[at] end
  unsaved_length = 0
end

-- write_totals writes the totals that have changed. Totals of zero are deleted, so that what is gone leaves nothing.
local function write_totals()
  if with_totals then with_totals() end
  local zero, others = {}, {}
  for key, fields in pairs(totals) do
    local before, z, o = stored[key], 0, 0
    for field, n in pairs(fields) do
      if n ~= before[field] then
        if n == 0 then
          zero[z + 1], z = field, z + 1
        else
          others[o + 1], others[o + 2], o = field, string.format('%.0f', n), o + 2
        end
        before[field] = n
      end
    end
    if z > 0 then call('HDEL', key, unpack(zero, 1, z)) end
    if o > 0 then call('HSET', key, unpack(others, 1, o)) end
  end
end

local function save()
  if not in_batch then write_totals() end
  save_clock()
  unsaved_length = 0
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
