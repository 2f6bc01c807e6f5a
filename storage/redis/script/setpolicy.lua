-- begin_policy_use writes down that the use of policies is recorded from now on, unless it has begun earlier.
-- Older records have only the time of their last change, and count as used at this age.
local function begin_policy_use() call('HSETNX', 'holdmail:store', 'policies since', ARGV[2]) end

-- adopt_policies makes the policies of a holdmail that did not record their use count as used now.
function calls.adopt_policies()
  use_reserve()
  begin_policy_use()
  save()
  return {'ok'}
end

-- use_policies writes down that records are in use now, unless they were less than interval ago.
function calls.use_policies()
  local interval = number()
  use_reserve()
  for i = position + 1, #ARGV do
    local p, damaged = policy_of(ARGV[i])
    if p.revision > 0 and now - p.set >= interval then
      if damaged then drop_policy_index() end -- it may have been counted before the damage
      p.set = now
      call('HSET', 'holdmail:policies', ARGV[i], cjson.encode(p))
    end
  end
  save()
  return {'ok'}
end

-- policy_state returns what the decision about a change of a scope needs to know. Only a document that grows needs
-- the index.
function calls.policy_state()
  local version, bytes = policy_index(number())
  local scope, recipient, size, from = text(), text(), number(), source_of(text(), text())
  local before = policy_of(scope)
  if size <= before.size then return {'ok', version, before.revision, before.from, 0} end
  if not bytes then return {'uncounted'} end
  return {'ok', version, before.revision, from, 1, now, knows(recipient) and 1 or 0,
    bytes, call('HGET', 'holdmail:policies:sources', from) or 0, scope, before.from, before.size, before.set}
end

local function put_policy(scope, recipient, revision, from, document)
  begin_policy_use()
  call('HSET', 'holdmail:policies', scope, cjson.encode({revision = revision, set = now, from = from, size = #document, recipient = recipient}))
  call('HSET', 'holdmail:policies:documents', scope, document)
  call('ZADD', persona_key(scope), 0, scope)
end

-- set_policy sets a record and removes those that make room for it, unless any policy has changed since
-- policy_state, or one of those was used less than interval ago.
function calls.set_policy()
  local min = number()
  local version, bytes = policy_index(min)
  if number() ~= version then return {'changed'} end
  local scope, recipient, revision, from, document, interval = text(), text(), number(), text(), text(), number()
  local gone, any_damaged = {}, false
  for i = position, #ARGV do
    local key = i == position and scope or ARGV[i]
    local p, damaged = policy_of(key)
    if key ~= scope and now - p.set < interval then return {'changed'} end
    gone[key], any_damaged = p, any_damaged or damaged
  end
  put_policy(scope, recipient, revision, from, document)
  for i = position + 1, #ARGV do
    call('ZREM', persona_key(ARGV[i]), ARGV[i])
    call('HDEL', 'holdmail:policies', ARGV[i])
    call('HDEL', 'holdmail:policies:documents', ARGV[i])
  end
  if bytes and not any_damaged then
    for key, p in pairs(gone) do bytes = bytes + index_policy(key, p, -1, min) end
    save_policy_index(version + 1, min, bytes + index_policy(scope, {from = from, size = #document}, 1, min))
  else
    call('HINCRBY', 'holdmail:store', 'policies', 1)
  end
  save()
  return {'ok'}
end

-- copy_policy keeps a record of another store, unless there is a newer one.
function calls.copy_policy()
  local scope, revision, document = text(), number(), text()
  if policy_of(scope).revision < revision then
    put_policy(scope, '', revision, '', document)
    call('HINCRBY', 'holdmail:store', 'policies', 1)
  end
  return {'ok'}
end
