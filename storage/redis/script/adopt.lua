-- The reference service adds and removes mail without changing our index. Adopting a mailbox makes the two agree.

-- envelope_size returns the length of the envelope in the JSON of a message. One that cannot be read has the length of
-- all its JSON, and is listed as damaged, so that its owner can remove it.
local function envelope_size(raw)
  local ok, message = pcall(cjson.decode, raw)
  if not ok then
    -- JavaScript writes half of a surrogate pair, which cjson refuses. It is served as U+FFFD, in three bytes.
    local same_size = raw:gsub('\\\\', '_'):gsub('\\u[dD][89abAB]%x%x\\u[dD][c-fC-F]%x%x', '____'):gsub('\\u[dD][89a-fA-F]%x%x', '___')
    ok, message = pcall(cjson.decode, same_size)
  end
  return ok and type(message) == 'table' and type(message.envelope) == 'string' and #message.envelope or #raw
end

-- arrival_in returns the time of arrival in the JSON of a message, or in its end.
local function arrival_in(raw) return raw:sub(-64):match('"received":"([^"]*)"}$') or '' end

-- read_foreign returns the copy for a message of the reference service, without a sequence number. It drops the id of a
-- message that has expired, or whose key has another type.
local function read_foreign(recipient, id)
  local raw = redis.pcall('GET', message_key(recipient, id))
  if type(raw) ~= 'string' then
    call('SREM', inbox_key(recipient), id)
    return nil
  end
  local ttl = call('PTTL', message_key(recipient, id))
  if ttl < 0 then ttl = 7 * 24 * 60 * 60 * 1000 end
  return {size = envelope_size(raw), expires = now + ttl, received = arrival_in(raw), from = '', new = false, room = 0}
end

-- index_foreign gives messages of the reference service the next places. A relay may still add the time for which its
-- machine was off, which would shorten their life. A new timeline prevents that.
local function index_foreign(recipient, foreign)
  for _, f in ipairs(foreign) do
    f.copy.sequence = next_sequence()
    tally(recipient, f.copy, 1)
    index(recipient, f.id, f.copy)
  end
  if #foreign > 0 and call('HGET', 'holdmail:store', 'mark state') == 'pending' then
    call('HSET', 'holdmail:store', 'line', redis.sha1hex(timeline .. foreign[1].copy.sequence):sub(1, #no_timeline))
  end
end

-- missing returns the ids whose messages do not exist, but not many more than max.
local function missing(recipient, ids, max)
  local found = {}
  for from = 1, #ids, 100 do
    local keys = {}
    for i = from, math.min(from + 99, #ids) do keys[#keys + 1] = message_key(recipient, ids[i]) end
    if call('EXISTS', unpack(keys)) < #keys then
      for i, key in ipairs(keys) do
        if call('EXISTS', key) == 0 then found[#found + 1] = ids[from + i - 1] end
      end
    end
    if #found > max then break end
  end
  return found
end

-- With more than this number of changes in a mailbox, the call ends with an error. The caller then adopts the mailbox
-- in steps, and calls again: see survey.go.
local max_adopted = 2000

local function end_with_backlog(recipient)
  if unsaved_length > 0 then save() end
  error('backlog in ' .. recipient:gsub('.', function(c) return string.format('%02x', c:byte()) end) .. '.')
end

-- adopt makes the index of a mailbox exact, and returns how many bytes it has read. It may save the totals.
local function adopt(recipient)
  if call('SCARD', inbox_key(recipient)) - call('HLEN', copies_key(recipient)) > max_adopted then end_with_backlog(recipient) end
  local ours, unlisted, unknown = call('HKEYS', copies_key(recipient)), {}, {}
  for _, id in ipairs(ours) do unlisted[id] = true end
  for _, id in ipairs(call('SINTER', inbox_key(recipient))) do -- SMEMBERS is a sign of the reference service: see survey.go
    if unlisted[id] then unlisted[id] = nil else unknown[#unknown + 1] = id end
  end
  local gone = missing(recipient, ours, max_adopted)
  for _, id in ipairs(gone) do
    drop_copy(recipient, id)
    unlisted[id] = nil
  end
  if #gone > max_adopted or #unknown > max_adopted then end_with_backlog(recipient) end
  for id in pairs(unlisted) do call('SADD', inbox_key(recipient), id) end
  local foreign, bytes = {}, 0
  for _, id in ipairs(unknown) do
    local copy = read_foreign(recipient, id)
    if copy then foreign[#foreign + 1], bytes = {id = id, copy = copy}, bytes + copy.size end
  end
  table.sort(foreign, function(a, b)
    if a.copy.received == b.copy.received then return a.id < b.id end
    return a.copy.received < b.copy.received
  end)
  index_foreign(recipient, foreign)
  return bytes
end

-- adopt_if_changed calls adopt if the number of messages shows that the reference service has changed the
-- mailbox.
local function adopt_if_changed(recipient)
  if call('SCARD', inbox_key(recipient)) ~= call('HLEN', copies_key(recipient)) then adopt(recipient) end
end
