-- The reference service removes mail and consumes challenges without changing our index. The calls here compare the
-- two, a page at a time. See reconcile.go.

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

-- max_read is the number of bytes of mail after which a call adopts no more. Each message counts as some more.
local max_read, per_message = 2 ^ 21, 2 ^ 12

-- adopt_mailboxes adopts the mail of the reference service in some mailboxes, and returns how many are done and whether
-- one had changed.
function calls.adopt_mailboxes()
  local done, bytes = 0, 0
  while position < #ARGV and bytes < max_read do
    local recipient = text()
    local theirs, ours = call('SCARD', inbox_key(recipient)), call('HLEN', copies_key(recipient))
    if theirs ~= ours then bytes = bytes + adopt(recipient) + (theirs + ours) * per_message end
    done = done + 1
  end
  if bytes > 0 then save() end
  return {'ok', done, bytes > 0 and 1 or 0}
end

-- backlog returns where the next page of a mailbox begins, and the ids in this one that the index lacks, each with its
-- time of arrival.
function calls.backlog()
  local recipient = text()
  local page = call('SSCAN', inbox_key(recipient), text(), 'COUNT', 1000)
  local reply = {'ok', page[1]}
  for _, id in ipairs(page[2]) do
    if call('HEXISTS', copies_key(recipient), id) == 0 then
      local last = redis.pcall('GETRANGE', message_key(recipient, id), -64, -1)
      reply[#reply + 1], reply[#reply + 2] = id, type(last) == 'string' and arrival_in(last) or ''
    end
  end
  return reply
end

-- adopt_messages adopts the first of some messages, in that order, and returns how many are done.
function calls.adopt_messages()
  use_reserve()
  local recipient, foreign, done, bytes = text(), {}, 0, 0
  while position < #ARGV and bytes < max_read do
    local id = text()
    local copy = call('HEXISTS', copies_key(recipient), id) == 0 and read_foreign(recipient, id)
    if copy then foreign[#foreign + 1], bytes = {id = id, copy = copy}, bytes + copy.size end
    done = done + 1
  end
  index_foreign(recipient, foreign)
  save()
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
