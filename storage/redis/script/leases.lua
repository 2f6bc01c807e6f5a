-- Leases end by the clock of the server, which all relays share.

-- is_free reports whether a delivery is not on lease. All leases are for the same time. If one lasts longer, the clock
-- was set back.
local function is_free(id, at, time)
  local ends = tonumber(call('ZSCORE', 'holdmail:leases', id) or 0)
  return ends <= at or ends > at + time
end

-- lease leases the oldest deliveries that are free, for a time: up to a number, and up to a size unless the first
-- alone is larger.
function calls.lease()
  use_reserve()
  local computer, max, bytes, time = text(), number(), number(), number()
  local reply, from, at = {'ok'}, '-', server_time()
  while true do
    local ids = call('ZRANGEBYLEX', index_of(computer), from, '+', 'LIMIT', 0, 20)
    if #ids == 0 then return reply end
    for _, id in ipairs(ids) do
      from = '(' .. id
      local d = call('HMGET', delivery_key(id), 'hook', 'received', 'size', 'expires')
      if not d[4] then -- a relay of an older version has removed it
        call('ZREM', index_of(computer), id)
      elseif now < tonumber(d[4]) and is_free(id, at, time) then
        if max == 0 or #reply > 1 and tonumber(d[3]) > bytes then return reply end
        max, bytes = max - 1, bytes - tonumber(d[3])
        call('ZADD', 'holdmail:leases', at + time, id)
        local attempt = call('HINCRBY', delivery_key(id), 'attempt', 1)
        for _, v in ipairs({id, d[1], d[2], tonumber(d[3]), attempt, tonumber(d[4]) - now}) do reply[#reply + 1] = v end
      end
    end
  end
end

-- renew starts leases anew, also those that have ended.
function calls.renew()
  use_reserve()
  local computer, ends = text(), server_time() + number()
  for i = position + 1, #ARGV do
    if has(computer, ARGV[i]) then
      call('ZADD', 'holdmail:leases', ends, ARGV[i])
      call('HSETNX', delivery_key(ARGV[i]), 'attempt', 1)
    end
  end
  return {'ok'}
end

-- release_leases ends the leases with these attempts, which do not count.
function calls.release_leases()
  use_reserve()
  local computer = text()
  for i = position + 1, #ARGV, 2 do
    if has(computer, ARGV[i]) and call('HGET', delivery_key(ARGV[i]), 'attempt') == ARGV[i + 1] then
      call('ZREM', 'holdmail:leases', ARGV[i])
      call('HINCRBY', delivery_key(ARGV[i]), 'attempt', -1)
    end
  end
  return {'ok'}
end
