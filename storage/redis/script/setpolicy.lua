local function policy_version() return tonumber(call('HGET', 'holdmail:store', 'policies') or 0) end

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
    local p = policy_of(ARGV[i])
    if p.revision > 0 and now - p.set >= interval then
      p.set = now
      call('HSET', 'holdmail:policies', ARGV[i], cjson.encode(p))
    end
  end
  save()
  return {'ok'}
end

-- policy_state returns what the decision about a change of a scope needs to know about that scope.
function calls.policy_state()
  local scope, recipient, size, from = text(), text(), number(), source_of(text(), text())
  local before = policy_of(scope)
  local grows = size > before.size
  return {'ok', policy_version(), before.revision, grows and from or before.from, grows and 1 or 0, now, knows(recipient) and 1 or 0}
end

-- policy_page returns some of the records, and where the next page begins, or "0" after the last one. It may
-- return a record twice.
function calls.policy_page()
  local page = call('HSCAN', 'holdmail:policies', text(), 'COUNT', 500)
  local reply, since = {'ok', page[1]}, tonumber(call('HGET', 'holdmail:store', 'policies since') or now)
  for i = 1, #page[2], 2 do
    local p = decode_policy(page[2][i], page[2][i + 1])
    for _, v in ipairs({page[2][i], p.from, p.size, math.max(p.set, since), has(p.recipient) and 1 or 0}) do reply[#reply + 1] = v end
  end
  return reply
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
  local version, scope, recipient, revision, from, document = number(), text(), text(), number(), text(), text()
  local interval = number()
  if version ~= policy_version() then return {'changed'} end
  for i = position + 1, #ARGV do
    if now - policy_of(ARGV[i]).set < interval then return {'changed'} end
  end
  put_policy(scope, recipient, revision, from, document)
  for i = position + 1, #ARGV do
    call('ZREM', persona_key(ARGV[i]), ARGV[i])
    call('HDEL', 'holdmail:policies', ARGV[i])
    call('HDEL', 'holdmail:policies:documents', ARGV[i])
  end
  call('HINCRBY', 'holdmail:store', 'policies', 1)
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
