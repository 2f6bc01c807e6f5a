-- An index is a sorted set of all mail, of one mailbox, or of the challenges. A member is stale if the reference service
-- has deleted the key that it stands for.

-- copy_at returns the id and the recipient of a member of an index of mail.
local function copy_at(key, member)
  if key ~= 'holdmail:expiry' then return member, key:sub(#'holdmail:order:' + 1) end
  local length, names = member:match('^(%d+) (.*)$')
  return names:sub(1, length), names:sub(length + 1)
end

local function key_at(key, member)
  if key == 'holdmail:challenges' then return 'didcomm:challenge:' .. member end
  local id, recipient = copy_at(key, member)
  return 'didcomm:msg:' .. recipient .. ':' .. id
end

local function all_exist(key, members)
  for from = 1, #members, 1000 do
    local keys = {}
    for i = from, math.min(from + 999, #members) do keys[#keys + 1] = key_at(key, members[i]) end
    if call('EXISTS', unpack(keys)) < #keys then return false end
  end
  return true
end

-- refuse returns the reply for a limit on what an index has: how many of its members may be stale, and whether a sample
-- has a stale one.
local function refuse(key)
  local size, sample = call('ZCARD', key), call('ZRANDMEMBER', key, 16)
  local stale = not all_exist(key, sample)
  if size == #sample and not stale then return {'full'} end
  return {'full ' .. size .. ' ' .. tostring(stale) .. ' ' .. key}
end
