-- end_challenges ends all challenges, for when it is not known whether they are still valid.
function calls.end_challenges()
  for _, challenge in ipairs(call('ZRANGE', 'holdmail:challenges', 0, -1)) do call('DEL', 'didcomm:challenge:' .. challenge) end
  call('DEL', 'holdmail:challenges')
  return {'ok'}
end

-- begin prepares the store for a new connection. A server that was restarted may have forgotten that a
-- challenge was consumed, and which sequence numbers were used. A wallet that has seen an id before would ignore
-- a new message that has it.
function calls.begin()
  use_reserve()
  local run, new_secret = text(), text()
  local created = call('HSETNX', 'holdmail:store', 'secret', new_secret) == 1 and server_time() or 0
  if created > 0 then call('HSET', 'holdmail:store', 'created', string.format('%.0f', created)) end
  if call('HGET', 'holdmail:store', 'run') ~= run then
    calls.end_challenges()
    call('HINCRBY', 'holdmail:store', 'sequence', 2 ^ 32)
    call('HSET', 'holdmail:store', 'run', run)
  end
  local old_policies = call('EXISTS', 'holdmail:policies') * (1 - call('HEXISTS', 'holdmail:store', 'policies since'))
  return {'ok', call('HGET', 'holdmail:store', 'delivery') or '', old_policies, created}
end
