-- Copies and deliveries that are removed after their expiry are listed in rows: see storage.ExpiredRows, which has the
-- format. The rows are written with the totals. A call that is refused later does not undo its removals, so it keeps
-- their entries too.
local listed, listed_bytes = {}, 0

-- halves returns a number in eight bytes. A 32-bit server packs no longer integers than four bytes.
local function halves(n) return struct.pack('>I4I4', math.floor(n / 2 ^ 32), n % 2 ^ 32) end

-- write_listed takes the key from the sequence, which never repeats: see begin.lua.
local function write_listed()
  if #listed == 0 then return end
  local key = string.format('#expired/%020.0f', call('HINCRBY', 'holdmail:store', 'sequence', '1'))
  call('HSET', 'holdmail:rows', key, table.concat(listed))
  call('ZADD', 'holdmail:row keys', 0, key)
  listed, listed_bytes = {}, 0
end

local function list_expired(flags, expires, sequence, name)
  local at = math.max(0, struct.unpack('>d', listing_time) + math.min(expires, now) - own_age)
  local entry = string.char(flags) .. halves(at) .. halves(sequence) .. name
  if #listed == 256 or listed_bytes + #entry > 65536 then write_listed() end
  listed[#listed + 1], listed_bytes, with_totals = entry, listed_bytes + #entry, write_listed
end
