-- The reference service removes mail and consumes challenges without changing our index. The calls here compare the
-- two, a page at a time. See reconcile.go.

-- drop_copy removes a copy from the index.
local function drop_copy(recipient, id)
  local copy = copy_of(recipient, id)
  if copy then
    tally(recipient, copy, -1)
    delete(recipient, {[id] = copy})
  else -- a server that evicts keys has deleted it
    call('ZREM', 'holdmail:expiry', member_of(recipient, id))
    call('ZREM', order_key(recipient), id)
  end
end

local function drop(key, member)
  if key == 'holdmail:challenges' then return call('ZREM', key, member) end
  local id, recipient = copy_at(key, member)
  drop_copy(recipient, id)
end

-- reconcile removes from a page of an index what no longer exists. It returns where the next page begins, or "0" after
-- the last one, how many members it has compared and removed, how many there were, and the removed challenges.
function calls.reconcile()
  use_reserve()
  local key = text()
  local page, members = call('ZSCAN', key, text(), 'COUNT', 500), {}
  for i = 1, #page[2], 2 do members[#members + 1] = page[2][i] end
  local reply = {'ok', page[1], #members, 0, call('ZCARD', key)}
  if all_exist(key, members) then return reply end
  for _, member in ipairs(members) do
    if call('EXISTS', key_at(key, member)) == 0 then
      drop(key, member)
      reply[4] = reply[4] + 1
      if key == 'holdmail:challenges' then reply[#reply + 1] = member end
    end
  end
  save()
  return reply
end

-- adopt_mailboxes adopts the mail of the reference service in some mailboxes. It stops when it has read many
-- messages, and returns how many mailboxes are done.
function calls.adopt_mailboxes()
  local done, messages = 0, 0
  while position < #ARGV and messages < 500 do
    local recipient = text()
    local theirs, ours = redis.pcall('SCARD', inbox_key(recipient)), call('HLEN', copies_key(recipient))
    if type(theirs) == 'number' and theirs ~= ours then
      adopt(recipient)
      messages = messages + theirs + ours
    end
    done = done + 1
  end
  if messages > 0 then save() end
  return {'ok', done}
end

local function keep_for(key, time)
  local left = call('PTTL', key)
  if left >= 0 and left < time then call('PEXPIRE', key, string.format('%.0f', time)) end
end

-- prolong makes Redis keep a page of the mail until it expires by the age of the store. It returns where the next page
-- begins.
function calls.prolong()
  use_reserve()
  local page = call('ZSCAN', 'holdmail:expiry', text(), 'COUNT', 500)
  for i = 1, #page[2], 2 do
    local id, recipient = copy_in(page[2][i])
    local time = tonumber(page[2][i + 1]) - now
    if time > 0 and call('EXISTS', message_key(recipient, id)) == 1 then
      keep_for(message_key(recipient, id), time)
      keep_for(inbox_key(recipient), time)
    end
  end
  return {'ok', page[1]}
end
