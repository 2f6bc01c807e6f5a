-- add keeps envelopes. If the caller names a scope, it has not read the policy and relies on there being none.
function calls.add()
  local limits, envelopes, scope = read_limits(), read_envelopes(), text()
  if scope ~= '' and call('HEXISTS', 'holdmail:policies', scope) == 1 then return {'changed'} end
  prepare(envelopes)
  return deposit(envelopes, limits)
end
