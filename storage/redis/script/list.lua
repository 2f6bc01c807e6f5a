-- is_due reports whether a mailbox must be compared with the index, which takes milliseconds if it is large. A
-- large one is compared once in ten seconds.
local function is_due(recipient, n)
  if n <= 1000 then return n > 0 end
  use_reserve()
  return call('SET', 'holdmail:compared:' .. recipient, 1, 'PX', 10000, 'NX')
end

-- is_changed reports whether the reference service has changed a mailbox. It may have added as many messages as
-- it has removed.
local function is_changed(recipient)
  local n = call('SCARD', inbox_key(recipient))
  return n ~= call('HLEN', copies_key(recipient)) or
    is_due(recipient, n) and #call('ZDIFF', 2, inbox_key(recipient), order_key(recipient)) > 0
end

-- begin returns the positions between which a list is.
local function begin(recipient, after)
  if is_changed(recipient) then
    use_reserve()
    adopt(recipient)
    save()
  end
  local last = call('HGET', 'holdmail:store', 'sequence') or '0'
  if after == '' then return '0', last end
  local sequence = sequence_of(recipient, after)
  return sequence and string.format('%.0f', sequence) or call('ZSCORE', order_key(recipient), after), last
end

-- message_within returns the JSON of a message that has at most max bytes, '' for a longer one, and nil if it
-- has expired or was removed.
local function message_within(max, recipient, id, copy)
  if copy.expires <= now then return nil end
  if copy.size > max then return call('EXISTS', message_key(recipient, id)) == 1 and '' or nil end
  local message = call('GET', message_key(recipient, id))
  return message and (#message <= max and message or '') or nil
end

-- time_left returns the time until a copy expires, or until Redis deletes its message if that comes first.
local function time_left(recipient, id, copy)
  local ttl = call('PTTL', message_key(recipient, id))
  return ttl >= 0 and math.min(copy.expires - now, ttl) or copy.expires - now
end

-- list returns up to count messages, with up to max bytes of JSON in all. A longer message has a page of its
-- own, without the JSON.
function calls.list()
  local recipient, from, at, count, max = text(), text(), text(), number(), number()
  local after, last = positions(at)
  if not after then after, last = begin(recipient, from) end
  if not after then return {'invalid'} end
  local reply, found, more = {'ok', ''}, sequences(order_key(recipient), after, last, count)
  for _, id in ipairs(found) do
    local copy = copy_of(recipient, id)
    local message = message_within(max, recipient, id, copy)
    if message == '' and #reply > 2 then
      more = true
      break
    end
    if message then
      remeasure(recipient, id, copy, message)
      local n = #reply
      reply[n + 1], reply[n + 2], reply[n + 3], reply[n + 4] = id, copy.size - copy.room, copy.received, message
      reply[n + 5], reply[n + 6], reply[n + 7] = copy.sequence, time_left(recipient, id, copy), copy.shortened and 1 or 0
      max = message == '' and 0 or max - #message
    elseif now < copy.expires then -- its key is gone
      use_reserve()
      drop_copy(recipient, id)
      save()
    end
    after = copy.sequence
  end
  if more then reply[2] = cursor(string.format('%.0f', after), last) end
  return reply
end

-- index_mailbox makes the index of a mailbox exact, also when the server has no memory.
function calls.index_mailbox()
  use_reserve()
  adopt(text())
  save()
  return {'ok'}
end
