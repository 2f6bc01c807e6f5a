-- A checkpoint says which age the store had at a time of the server's clock. Its fields begin with "mark": see clock.go.

-- read_clock returns the timeline, the highest age that was saved, the record of the relay that saved last, the time of the
-- server, and the checkpoint. The last number is 1 if the server has not changed since the checkpoint.
function calls.read_clock()
  local m = call('HMGET', 'holdmail:store', 'mark age', 'mark time', 'mark wall', 'mark state', 'mark run', 'run')
  return {'ok', head.timeline or no_timeline, now, head.clock or '', server_time(), m[1] or 0, m[2] or 0, m[3] or 0, m[4] or '', m[5] == m[6] and 1 or 0}
end

-- lower_skew keeps the lowest skew that a checkpoint has shown: see sweep.lua. Relays of older versions keep none, so the
-- keys of their mail must be measured.
local function lower_skew()
  local m = call('HMGET', 'holdmail:store', 'skew', 'mark time', 'mark age')
  local skew = math.min(server_time() - now, tonumber(m[1]) or math.huge, m[2] and m[2] - m[3] or math.huge)
  call('HSET', 'holdmail:store', 'skew', string.format('%.0f', skew))
  if not m[1] and call('EXISTS', 'holdmail:expiry') == 1 then call('HSET', 'holdmail:store', 'measured until', 0) end
end

-- save_checkpoint makes a checkpoint, and may begin a new timeline.
function calls.save_checkpoint()
  use_reserve()
  local timeline, wall, state = text(), text(), text()
  save_clock()
  lower_skew()
  call('HSET', 'holdmail:store', 'line', timeline, 'mark age', ARGV[2], 'mark time', string.format('%.0f', server_time()),
    'mark wall', wall, 'mark state', state, 'mark run', call('HGET', 'holdmail:store', 'run') or '')
  return {'ok'}
end
