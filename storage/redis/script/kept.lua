-- What a store keeps is read, to copy it to another one.

function calls.origin() return {'ok', redis.sha1hex(secret .. 'origin'):sub(1, 32), call('HGET', 'holdmail:store', 'created') or 0} end

-- kept_page returns some of the copies after a position, and where the next page begins, or "0" after the last
-- one. It may return a copy twice.
function calls.kept_page()
  local cursor, after = text(), number()
  local page = call('ZSCAN', 'holdmail:expiry', cursor, 'COUNT', 500)
  local reply = {'ok', page[1]}
  for i = 1, #page[2], 2 do
    local id, recipient = copy_in(page[2][i])
    local copy = copy_of(recipient, id)
    if copy and copy.sequence > after and now < copy.expires then
      for _, v in ipairs({copy.sequence, id, recipient}) do reply[#reply + 1] = v end
    end
  end
  return reply
end

local function exists(recipient, id, copy)
  return copy and now < copy.expires and call('EXISTS', message_key(recipient, id)) == 1
end

-- kept describes copies. The size of one that is gone is -1.
function calls.kept()
  local reply = {'ok'}
  while position < #ARGV do
    local recipient, id, found = text(), text(), {-1, '', 0, 0, '', 0}
    local copy = copy_of(recipient, id)
    if exists(recipient, id, copy) then
      remeasure(recipient, id, copy, '')
      local note = copy.room > 0 and call('HGET', note_key(copy.sequence), 'note')
      found = {copy.size - copy.room, copy.received, copy.expires - now, copy.room, note, copy.shortened and 1 or 0}
    end
    for i = 1, 6 do reply[#reply + 1] = found[i] end
  end
  return reply
end

local function discard(recipient, id, copy)
  tally(recipient, copy, -1)
  delete(recipient, {[id] = copy})
end

-- discard removes messages without remembering that their owners did.
function calls.discard()
  use_reserve()
  while position < #ARGV do
    local recipient, id = text(), text()
    local copy = copy_of(recipient, id)
    if copy then discard(recipient, id, copy) end
  end
  save()
  return {'ok'}
end
