local function challenge_key(challenge) return 'didcomm:challenge:' .. challenge end

function calls.issue()
  use_reserve()
  local challenge, ttl, max = text(), number(), number()
  for _, old in ipairs(call('ZRANGEBYSCORE', 'holdmail:challenges', '-inf', now, 'LIMIT', 0, 1000)) do
    call('DEL', challenge_key(old))
    call('ZREM', 'holdmail:challenges', old)
  end
  if call('ZCARD', 'holdmail:challenges') >= max then return refuse('holdmail:challenges') end
  call('SET', challenge_key(challenge), '1', 'PX', ttl)
  call('ZADD', 'holdmail:challenges', now + ttl, challenge)
  save()
  return {'ok'}
end

-- consume also accepts a challenge that the reference service has issued.
function calls.consume()
  local challenge = text()
  local expires = call('ZSCORE', 'holdmail:challenges', challenge)
  local live = call('GETDEL', challenge_key(challenge)) and (not expires or now < tonumber(expires))
  call('ZREM', 'holdmail:challenges', challenge)
  return {'ok', live and 1 or 0}
end
