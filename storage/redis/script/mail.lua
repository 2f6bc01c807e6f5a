-- Mail is in the keys of the reference service. An index of it has the order, the totals, and when each copy
-- expires, so that no call reads a whole mailbox.

local function inbox_key(recipient) return 'didcomm:inbox:' .. recipient end
local function message_key(recipient, id) return 'didcomm:msg:' .. recipient .. ':' .. id end
local function order_key(recipient) return 'holdmail:order:' .. recipient end -- ids by sequence
local function copies_key(recipient) return 'holdmail:copies:' .. recipient end -- id: an encoded copy
local function totals_key(recipient) return 'holdmail:totals:' .. recipient end
local function note_key(sequence) return 'holdmail:note:' .. string.format('%.0f', sequence) end

-- The index by expiry has a member for each copy. Other writers may have chosen an id with any text.
local function member_of(recipient, id) return #id .. ' ' .. id .. recipient end

local function copy_in(member)
  local length, names = member:match('^(%d+) (.*)$')
  return names:sub(1, length), names:sub(length + 1)
end

-- A copy counts with its size, of which room bytes are reserved for a note. For extra, see extras.lua. Older relays
-- ignore the fields at the end.
local function encode(copy)
  local c = {copy.sequence, copy.size, copy.expires, copy.received, copy.from, copy.new, copy.room, copy.extra}
  if copy.shortened then c[8], c[9] = copy.extra or false, true end -- with a gap it would be packed as a map
  return cmsgpack.pack(c)
end

local function copy_of(recipient, id)
  local raw = call('HGET', copies_key(recipient), id)
  if not raw then return nil end
  local c = cmsgpack.unpack(raw)
  return {sequence = c[1], size = c[2], expires = c[3], received = c[4], from = c[5], new = c[6], room = c[7], extra = c[8], shortened = c[9]}
end

-- extra_parts returns the totals of extra copies to which one counts: of all, of its source, and of strangers.
local function extra_parts(copy) return {'', copy.from .. ' ', copy.extra == 'stranger' and 'stranger ' or nil} end

local function tally_extra(copy, sign)
  for _, part in ipairs(extra_parts(copy)) do count('holdmail:extras:totals', part, sign * copy.size, sign) end
end

-- extra_member returns the member for a copy in the index of extra copies by expiry.
local function extra_member(recipient, copy) return cmsgpack.pack({copy.size, copy.from, copy.extra, copy.sequence, recipient}) end

local function extra_in(member)
  local c = cmsgpack.unpack(member)
  return {size = c[1], from = c[2], extra = c[3]}
end

-- read_totals reads the totals to which a copy counts.
local function read_totals(recipient, from)
  read('holdmail:totals', 'bytes', 'messages', 'mailboxes', 'new bytes', 'new messages', from .. ' bytes', from .. ' messages')
  read(totals_key(recipient), 'bytes', 'messages', from .. ' bytes', from .. ' messages')
end

-- tally adds a copy to the totals of its mailbox and of its shares, or removes it if sign is -1.
local function tally(recipient, copy, sign)
  local key, size = totals_key(recipient), sign * copy.size
  if not totals[key] then read_totals(recipient, copy.from) end
  local before = total(key, 'messages')
  count('holdmail:totals', '', size, sign)
  count(key, '', size, sign)
  if copy.from ~= '' then
    count('holdmail:totals', copy.from .. ' ', size, sign)
    count(key, copy.from .. ' ', size, sign)
  end
  if copy.new then count('holdmail:totals', 'new ', size, sign) end
  if copy.extra then tally_extra(copy, sign) end
  if before == 0 or before + sign == 0 then change('holdmail:totals', 'mailboxes', sign) end
end

local max_note_changes = 1024

-- log_note_change adds the sequence of a note to a ring of the last changes. It is negative for a removal.
local function log_note_change(sequence)
  local n = call('HINCRBY', 'holdmail:note changes', 'count', 1)
  call('HSET', 'holdmail:note changes', n % max_note_changes, string.format('%.0f', sequence))
end

local function drop_note(sequence)
  call('DEL', note_key(sequence), note_key(sequence) .. ':copies')
  if call('ZREM', 'holdmail:notes', sequence) == 1 then log_note_change(-sequence) end
end

-- Two readings of the clocks may differ by so many milliseconds.
local tolerance = 100

-- has_ended reports whether the time of a copy is over, by the age of the store or by the clock of Redis: see sweep.lua.
local function has_ended(recipient, id, copy)
  if copy.expires <= now then return true end
  local skew, early = call('HGET', 'holdmail:store', 'skew'), call('ZSCORE', 'holdmail:early', member_of(recipient, id))
  local ends = tonumber(early) or skew and copy.expires + skew
  return ends and ends - tolerance <= server_time()
end

-- inbox_expired reports whether Redis may have deleted a mailbox by its TTL. That ends with the newest message, or a moment
-- before, because it is rounded. inbox_expired keeps its first answer, because removals change what it reads.
local expired_inboxes = {}
local function inbox_expired(recipient)
  if expired_inboxes[recipient] == nil then
    local id = call('EXISTS', inbox_key(recipient)) == 0 and call('ZRANGE', order_key(recipient), -1, -1)[1]
    local newest = id and copy_of(recipient, id)
    expired_inboxes[recipient] = newest and (has_ended(recipient, id, newest) or call('EXISTS', message_key(recipient, id)) == 1) or false
  end
  return expired_inboxes[recipient]
end

-- list_copy lists a copy as expired, unless the reference service has removed it. That takes the id from the mailbox, and
-- the TTL of a message does not.
local function list_copy(recipient, id, copy)
  local all_gone = inbox_expired(recipient) and has_ended(recipient, id, copy)
  if copy.extra then return end
  if all_gone or call('SISMEMBER', inbox_key(recipient), id) == 1 or call('EXISTS', message_key(recipient, id)) == 1 then
    local flags = 8 + (copy.shortened and 2 or 0) + (copy.new and 0 or 4)
    list_expired(flags, copy.expires, copy.sequence, struct.pack('>I4', #recipient) .. recipient)
  end
end

-- delete deletes copies of one mailbox, which have their ids as keys. It does not change the totals. missing means that
-- their messages are gone, which the clock of Redis may cause before they expire by the age of the store.
local function delete(recipient, copies, missing)
  local ids, messages, members = {}, {}, {}
  for id, copy in pairs(copies) do
    if lists_expired and (missing or copy.expires <= now) then list_copy(recipient, id, copy) end
    ids[#ids + 1], messages[#ids + 1], members[#ids + 1] = id, message_key(recipient, id), member_of(recipient, id)
    if copy.extra then call('ZREM', 'holdmail:extras', extra_member(recipient, copy)) end
    if copy.room > 0 then
      call('HDEL', note_key(copy.sequence) .. ':copies', recipient)
      if call('EXISTS', note_key(copy.sequence) .. ':copies') == 0 then drop_note(copy.sequence) end
    end
  end
  if #ids == 0 then return end
  call('DEL', unpack(messages))
  call('SREM', inbox_key(recipient), unpack(ids))
  call('ZREM', order_key(recipient), unpack(ids))
  call('HDEL', copies_key(recipient), unpack(ids))
  call('ZREM', 'holdmail:expiry', unpack(members))
end

-- index adds a copy to the index, for mail whose message key exists.
local function index(recipient, id, copy)
  call('SADD', inbox_key(recipient), id)
  call('ZADD', order_key(recipient), copy.sequence, id)
  call('HSET', copies_key(recipient), id, encode(copy))
  call('ZADD', 'holdmail:expiry', copy.expires, member_of(recipient, id))
  if copy.extra then call('ZADD', 'holdmail:extras', copy.expires, extra_member(recipient, copy)) end
end

local function next_sequence() return call('HINCRBY', 'holdmail:store', 'sequence', '1') end

-- drop_copy removes a copy that has expired, or whose message is gone.
local function drop_copy(recipient, id)
  local copy = copy_of(recipient, id)
  if copy then
    tally(recipient, copy, -1)
    delete(recipient, {[id] = copy}, true)
  else -- a server that evicts keys has deleted it
    call('ZREM', 'holdmail:expiry', member_of(recipient, id))
    call('ZREM', order_key(recipient), id)
  end
end

-- expire removes up to max expired copies, and returns how many.
local function expire(max)
  local expired = call('ZRANGEBYSCORE', 'holdmail:expiry', '-inf', now, 'LIMIT', 0, max)
  for _, member in ipairs(expired) do
    local id, recipient = copy_in(member)
    drop_copy(recipient, id)
  end
  return #expired
end
