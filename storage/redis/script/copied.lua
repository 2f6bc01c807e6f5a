-- Mail is copied from one store to another. The hash copied says which envelopes of the other store are here, by
-- their position there, and has the checksum of each and its copies. The position is in hex, and a sorted set has
-- all of them in order.
local function copied_key(origin) return 'holdmail:copied:' .. origin end

-- copy_envelope ignores the limits, and copies whose ids are here already.
local function copy_envelope(key)
  local place, checksum, copies = text(), text(), {}
  local e = {size = number(), ttl = number(), from = '', received = text(), rest = text(), room = number(), note = text(),
    shortened = text() == '1', to = {}}
  for i = 1, number() do copies[i] = {name = text(), json = text(), id = text(), new = false} end
  if call('HEXISTS', key, place) == 1 then return end
  for _, r in ipairs(copies) do adopt_if_changed(r.name) end
  for i, r in ipairs(copies) do
    if call('HEXISTS', copies_key(r.name), r.id) == 0 then
      e.to[#e.to + 1] = r
      tally(r.name, {size = e.size, from = '', new = false}, 1)
    end
    copies[i] = {r.name, r.id}
  end
  if #e.to > 0 then keep(e, {}, 0) end
  call('HSET', key, place, cmsgpack.pack({checksum, copies}))
  call('ZADD', key .. ':order', 0, place)
  local seconds = math.ceil(e.ttl / 1000)
  for _, k in ipairs({key, key .. ':order'}) do
    if call('TTL', k) < seconds then call('EXPIRE', k, seconds) end
  end
end

-- copy keeps envelopes of another store.
function calls.copy()
  local key = copied_key(text())
  while position < #ARGV do copy_envelope(key) end
  save()
  return {'ok'}
end

-- next_copied returns the next envelopes, how many copies of each are left, and one of these.
function calls.next_copied()
  local key, after, reply = copied_key(text()), text(), {'ok'}
  for _, place in ipairs(call('ZRANGEBYLEX', key .. ':order', after == '' and '-' or '(' .. after, '+', 'LIMIT', 0, 100)) do
    local checksum, copies = unpack(cmsgpack.unpack(call('HGET', key, place)))
    local left, size, first = 0, 0, {'', ''}
    for _, c in ipairs(copies) do
      local copy = copy_of(c[1], c[2])
      if exists(c[1], c[2], copy) then left, size, first = left + 1, copy.size - copy.room, c end
    end
    for _, v in ipairs({place, checksum, left, size, first[1], first[2]}) do reply[#reply + 1] = v end
  end
  return reply
end

-- update_note replaces or removes a note, unless it was removed here.
local function update_note(sequence, note)
  local before = call('HGET', note_key(sequence), 'note')
  if not before or before == note then return end
  if note then
    call('HSET', note_key(sequence), 'note', note)
    log_note_change(sequence)
  else
    drop_note(sequence)
  end
end

local function update_envelope(key)
  local place, noted, note, left = text(), text() == '1', text(), {}
  for i = 1, number() do left[text()] = true end
  local raw = call('HGET', key, place)
  for _, c in ipairs(raw and cmsgpack.unpack(raw)[2] or {}) do
    local copy = copy_of(c[1], c[2])
    if copy and not left[c[2]] then
      discard(c[1], c[2], copy)
    elseif copy and copy.room > 0 then
      update_note(copy.sequence, noted and note)
    end
  end
end

-- update_copied removes the copies that the other store no longer has.
function calls.update_copied()
  use_reserve()
  local key = copied_key(text())
  if call('HEXISTS', key, 'removal has begun') == 1 then return {'ok'} end
  while position < #ARGV do update_envelope(key) end
  save()
  return {'ok'}
end

function calls.begin_removal()
  use_reserve()
  local key = copied_key(text())
  if call('EXISTS', key) == 1 then call('HSET', key, 'removal has begun', 1) end
  return {'ok'}
end

function calls.end_removal()
  local key = copied_key(text())
  call('DEL', key, key .. ':order')
  return {'ok'}
end
