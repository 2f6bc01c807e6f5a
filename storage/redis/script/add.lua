-- add keeps envelopes. If the caller names a scope, it has not read the policy and relies on there being none.
function calls.add()
  local limits, envelopes, scope = read_limits(), read_envelopes(), text()
  if scope ~= '' and call('HEXISTS', 'holdmail:policies', scope) == 1 then return {'changed'} end
  prepare(envelopes)
  return deposit(envelopes, limits)
end

function calls.expire()
  if not is_expired('holdmail:expiry') and not is_expired('holdmail:extras') then return {'ok', 0} end
  use_reserve()
  local n = expire(1000)
  if n == 0 then n = forget_extras(1000) end
  save()
  return {'ok', n}
end
