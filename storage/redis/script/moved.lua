-- A store is removed when everything in it has moved to another one.

-- policy_changes returns a text that changes with each policy.
local function policy_changes() return call('HGET', 'holdmail:store', 'policies') or '' end

function calls.policy_changes() return {'ok', policy_changes()} end

-- clear deletes keys, and returns 0. If there are deliveries, or messages that are not named as damaged, it returns their
-- number instead.
function calls.clear()
  use_reserve()
  local left = call('ZCARD', 'holdmail:expiry') + call('ZCARD', 'holdmail:deliveries')
  for _ = 1, number() do
    if call('ZSCORE', 'holdmail:expiry', member_of(text(), text())) then left = left - 1 end
  end
  if left > 0 then return {'ok', left} end
  if text() ~= policy_changes() or call('EXISTS', 'holdmail:rows') == 1 then return {'changed'} end
  for i = position + 1, #ARGV do call('UNLINK', ARGV[i]) end
  return {'ok', 0}
end
