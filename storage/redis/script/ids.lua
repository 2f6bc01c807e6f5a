-- An id looks like a random UUID. It consists of a tag, which authenticates the sequence number, and that
-- number, masked by a hash of the tag. A position is therefore known even after the message is removed.

local function mask(digits, owner, tag)
  local key = redis.sha1hex(secret .. 'm' .. tag .. owner)
  return string.format('%07x', bit.bxor(tonumber(digits:sub(1, 7), 16), tonumber(key:sub(1, 7), 16))) ..
    bit.tohex(bit.bxor(tonumber(digits:sub(8), 16), tonumber(key:sub(8, 15), 16)))
end

local function tag_of(digits, owner)
  local hash = redis.sha1hex(secret .. 't' .. digits .. owner)
  local variant = tonumber(hash:sub(1, 1), 16) % 4 + 1
  return ('89ab'):sub(variant, variant) .. hash:sub(2, 16)
end

local function id_of(owner, sequence)
  local digits = string.format('%07x%08x', math.floor(sequence / 2 ^ 32), sequence % 2 ^ 32)
  local tag = tag_of(digits, owner)
  local masked = mask(digits, owner, tag)
  return masked:sub(1, 8) .. '-' .. masked:sub(9, 12) .. '-4' .. masked:sub(13) .. '-' .. tag:sub(1, 4) .. '-' .. tag:sub(5)
end

-- sequence_of returns the sequence number in an id, or nil for any text that is not an id of this owner.
local function sequence_of(owner, id)
  local a, b, c, d, e = id:match('^(%x+)%-(%x+)%-4(%x+)%-(%x+)%-(%x+)$')
  if not a or #a ~= 8 or #b ~= 4 or #c ~= 3 or #d ~= 4 or #e ~= 12 then return nil end
  local tag = d .. e
  local digits = mask(a .. b .. c, owner, tag)
  if tag_of(digits, owner) ~= tag then return nil end
  return tonumber(digits:sub(1, 7), 16) * 2 ^ 32 + tonumber(digits:sub(8), 16)
end

-- source_of returns the name under which the mail of a source counts: a short keyed hash, so that a stolen
-- database does not reveal who wrote to whom. One in 1024 other sources has the same.
local function source_of(onion, name)
  if onion == '1' then return 'onion' end
  if name == '' then return '' end
  return 's' .. tonumber(redis.sha1hex(secret .. 's' .. name):sub(1, 8), 16) % 1024
end
