-- parts returns what a delivery counts towards, besides the total.
local function parts(hook, computer)
  return computer == '' and {'', hook .. ' '} or {'', hook .. ' ', computer .. ' '}
end

local function drop_delivery(id)
  local d = call('HMGET', delivery_key(id), 'hook', 'size', 'expires', 'computer')
  call('ZREM', 'holdmail:deliveries:expiry', id)
  if not d[1] then return false end -- a server that evicts keys has deleted it
  call('DEL', delivery_key(id))
  call('ZREM', 'holdmail:deliveries', id)
  call('ZREM', 'holdmail:leases', id)
  if d[4] then call('ZREM', index_of(d[4]), id) end
  for _, part in ipairs(parts(d[1], d[4] or '')) do count('holdmail:deliveries:totals', part, -tonumber(d[2]), -1) end
  local expires = tonumber(d[3])
  if lists_expired and expires <= now then
    list_expired(1, expires, 0, (d[1]:gsub('%x%x', function(byte) return string.char(tonumber(byte, 16)) end)))
  end
  return now < expires
end

local function expire_deliveries(max)
  local expired = call('ZRANGEBYSCORE', 'holdmail:deliveries:expiry', '-inf', now, 'LIMIT', 0, max)
  for _, id in ipairs(expired) do drop_delivery(id) end
  save()
  return #expired
end

function calls.expire_deliveries()
  if not is_expired('holdmail:deliveries:expiry') then return {'ok', 0} end
  use_reserve()
  return {'ok', expire_deliveries(1000)}
end

function calls.add_delivery()
  local id, hook, computer, received, sealed, ttl, all, own = text(), text(), text(), text(), text(), number(), limit(), limit()
  local total_of = computer == '' and '' or computer .. ' '
  if call('EXISTS', delivery_key(id)) == 1 then return {'exists'} end
  expire_deliveries(16)
  if not within('holdmail:deliveries:totals', total_of, #sealed, 1, all) or not within('holdmail:deliveries:totals', hook .. ' ', #sealed, 1, own) then
    return {is_expired('holdmail:deliveries:expiry') and 'expired' or 'full'}
  end
  call('HSET', delivery_key(id), 'hook', hook, 'received', received, 'size', #sealed, 'expires', now + ttl, 'sealed', sealed)
  call('ZADD', 'holdmail:deliveries', 0, id)
  if computer ~= '' then
    call('HSET', delivery_key(id), 'computer', computer)
    call('ZADD', index_of(computer), 0, id)
  end
  call('ZADD', 'holdmail:deliveries:expiry', now + ttl, id)
  for _, part in ipairs(parts(hook, computer)) do count('holdmail:deliveries:totals', part, #sealed, 1) end
  if id > (call('HGET', 'holdmail:store', 'delivery') or '') then call('HSET', 'holdmail:store', 'delivery', id) end
  save()
  return {'ok'}
end

function calls.remove_deliveries()
  use_reserve()
  local computer, removed = text(), 0
  for i = position + 1, #ARGV do
    if has(computer, ARGV[i]) and drop_delivery(ARGV[i]) then removed = removed + 1 end
  end
  save()
  return {'ok', removed}
end

-- list_deliveries returns up to count deliveries, without their sealed bytes.
function calls.list_deliveries()
  local computer, after, at, count = text(), text(), text(), number()
  local last = call('HGET', 'holdmail:store', 'delivery') or '' -- other relays may have newer ones than the caller
  if at ~= '' then after, last = positions(at) end
  local reply, found, more = {'ok', ''}, first(count, call('ZRANGEBYLEX', index_of(computer),
    after == '' and '-' or '(' .. after, '[' .. last, 'LIMIT', 0, count + 1))
  for _, id in ipairs(found) do
    local d = call('HMGET', delivery_key(id), 'hook', 'received', 'size', 'expires', 'computer')
    if d[4] and now < tonumber(d[4]) then
      for _, v in ipairs({id, d[1], d[2], tonumber(d[3]), tonumber(d[4]) - now, d[5] or ''}) do reply[#reply + 1] = v end
    end
  end
  if more then reply[2] = cursor(found[count], last) end
  return reply
end

function calls.sealed()
  local computer, id = text(), text()
  local d = call('HMGET', delivery_key(id), 'sealed', 'expires')
  return d[1] and has(computer, id) and now < tonumber(d[2]) and {'ok', d[1]} or {'gone'}
end

-- A registered hook has the time that its senders wait, and its home computer.
local function registration(value) return value:match('^(%d+) ?(%x*)$') end

-- end_leases ends the leases of a home computer.
local function end_leases(computer)
  if computer == '' then return call('DEL', 'holdmail:leases') end
  for _, id in ipairs(call('ZRANGE', 'holdmail:leases', 0, -1)) do
    if has(computer, id) then call('ZREM', 'holdmail:leases', id) end
  end
end

-- register replaces the hooks of a home computer, and ends its leases unless they are to be kept. Each hook comes with
-- the time that its senders wait. The other computers that have webhooks now keep their hooks. The reply says whether
-- one of the hooks named no computer.
function calls.register()
  local keep_leases = text() == '1'
  local own, others, unnamed, all = text(), {}, 0, call('HGETALL', 'holdmail:hooks')
  for _ = 1, number() do others[text()] = true end
  others[own] = nil
  local owners = {}
  for i = 1, #all, 2 do owners[all[i]] = select(2, registration(all[i + 1])) end
  for i = position + 1, #ARGV, 2 do
    local owner = owners[ARGV[i]]
    if owner and others[owner] then return {'taken', ARGV[i]} end
    if owner == '' then unnamed = 1 end
  end
  for hook, owner in pairs(owners) do
    if own == '' or owner == own or owner == '' and unnamed == 1 then call('HDEL', 'holdmail:hooks', hook) end
  end
  for i = position + 1, #ARGV, 2 do call('HSET', 'holdmail:hooks', ARGV[i], ARGV[i + 1] .. ' ' .. own) end
  if not keep_leases then end_leases(own) end
  save()
  return {'ok', unnamed}
end

-- add_hooks registers hooks of another store, unless they are registered. Each comes with its home computer.
function calls.add_hooks()
  for i = position + 1, #ARGV, 2 do call('HSETNX', 'holdmail:hooks', ARGV[i], '0 ' .. ARGV[i + 1]) end
  return {'ok'}
end

function calls.registered()
  local reply, all = {'ok'}, call('HGETALL', 'holdmail:hooks')
  for i = 1, #all, 2 do
    local _, owner = registration(all[i + 1])
    reply[#reply + 1], reply[#reply + 2] = all[i], owner
  end
  return reply
end

-- claim_hooks gives a home computer the hooks that name none.
function calls.claim_hooks()
  local computer, all = text(), call('HGETALL', 'holdmail:hooks')
  for i = 1, #all, 2 do
    local wait, owner = registration(all[i + 1])
    if owner == '' then call('HSET', 'holdmail:hooks', all[i], wait .. ' ' .. computer) end
  end
  return {'ok'}
end

-- claim_deliveries gives a home computer the deliveries that name none, among the next of all. It returns the last
-- id that it has looked at.
function calls.claim_deliveries()
  local computer, after = text(), text()
  local ids = call('ZRANGEBYLEX', 'holdmail:deliveries', after == '' and '-' or '(' .. after, '+', 'LIMIT', 0, 500)
  for _, id in ipairs(ids) do
    local d = call('HMGET', delivery_key(id), 'computer', 'size')
    if d[2] and not d[1] then
      call('HSET', delivery_key(id), 'computer', computer)
      call('ZADD', index_of(computer), 0, id)
      count('holdmail:deliveries:totals', computer .. ' ', tonumber(d[2]), 1)
    end
  end
  save()
  return {'ok', ids[#ids] or ''}
end

function calls.answer_wait()
  local value = call('HGET', 'holdmail:hooks', text())
  if not value then return {'ok', '', ''} end
  return {'ok', registration(value)}
end

function calls.delivery_totals()
  local computer = text()
  local part = computer == '' and '' or computer .. ' '
  return {'ok', total('holdmail:deliveries:totals', part .. 'messages'), total('holdmail:deliveries:totals', part .. 'bytes')}
end

function calls.recount_deliveries()
  local bytes, all = 0, call('ZRANGE', 'holdmail:deliveries:expiry', 0, -1)
  for _, id in ipairs(all) do
    local size = call('HSTRLEN', delivery_key(id), 'sealed')
    if size ~= tonumber(call('HGET', delivery_key(id), 'size') or -1) then return {'wrong', delivery_key(id)} end
    bytes = bytes + size
  end
  if call('ZCARD', 'holdmail:deliveries') ~= #all then return {'wrong', 'holdmail:deliveries'} end
  return {'ok', #all, bytes}
end
