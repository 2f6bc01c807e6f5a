-- read_limits reads one argument with all limits. The calls of a batch have the same.
local known_limits = {}
local function read_limits()
  local packed = text()
  if not known_limits[packed] then
    local n = {struct.unpack('>ddddddddddddddddddddd', packed)}
    local function at(i) return {bytes = n[i], messages = n[i + 1]} end
    known_limits[packed] = {slack = n[1], all = at(2), mailbox = at(4), source = at(6), source_mailbox = at(8), onion = at(10),
      onion_mailbox = at(12), new = at(14), extras = at(16), stranger_extras = at(18), listed_mailbox = at(20)}
  end
  return known_limits[packed]
end

-- read_envelopes reads the envelopes of a deposit. rest is the message's JSON after the recipient.
local function read_envelopes()
  local all = {}
  for i = 1, number() do
    local e = {size = number(), ttl = number(), from = source_of(text(), text()), received = text(), rest = text(), room = number(), note = text(),
      shortened = text() == '1', spare = number(), to = {}}
    for j = 1, number() do e.to[j] = {name = text(), json = text(), as = text(), listed = text() == '1', new = false} end
    all[i] = e
  end
  return all
end

-- admit counts an envelope. If that would exceed a limit, it returns the index of the mail that the limit is for.
local function admit(e, limits)
  for _, r in ipairs(e.to) do read_totals(r.name, e.from) end
  local n, new, size = #e.to, 0, e.size + e.spare
  for _, r in ipairs(e.to) do
    r.new = not knows(person_of(r.name))
    if r.new then new = new + 1 end
  end
  if not within('holdmail:totals', '', n * size, n, limits.all) then return 'holdmail:expiry' end
  if new > 0 and not within('holdmail:totals', 'new ', new * size, new, limits.new) then return 'holdmail:expiry' end
  local source, mailbox = limits.source, limits.source_mailbox
  if e.from == 'onion' then source, mailbox = limits.onion, limits.onion_mailbox end
  if e.from ~= '' and not within('holdmail:totals', e.from .. ' ', n * size, n, source) then return 'holdmail:expiry' end
  for _, r in ipairs(e.to) do
    if not within(totals_key(r.name), '', size, 1, limits.mailbox) then return order_key(r.name) end
    local share = r.listed and e.from ~= 'onion' and limits.listed_mailbox or mailbox
    if e.from ~= '' and not within(totals_key(r.name), e.from .. ' ', size, 1, share) then return order_key(r.name) end
  end
  for _, r in ipairs(e.to) do
    r.extra = r.as ~= '' and extra_for(r.as, not r.new) or nil
    local copy = {size = e.size, from = e.from, new = r.new, extra = r.extra}
    if r.extra and not fits_extras(copy, limits) then return 'holdmail:extras' end
    tally(r.name, copy, 1)
  end
end

-- write_message sets a key to two texts. Lua hashes every byte of a new string, so Redis joins long ones. APPEND would
-- allocate twice the memory.
local function write_message(key, first, rest, seconds)
  if #rest < 4096 then return call('SET', key, first .. rest, 'EX', seconds) end
  call('DEL', key)
  call('SETRANGE', key, #first, rest)
  call('SETRANGE', key, '0', first)
  call('EXPIRE', key, seconds)
end

-- keep stores an envelope that was admitted, and appends the ids of its copies to ids. Mail of another store has
-- its ids already. The index knows when the copies expire. Redis deletes them by its own clock, slack milliseconds
-- later if that may be wrong.
local function keep(e, ids, slack)
  local sequence, noted = next_sequence(), e.room > 0
  local seconds = math.max(1, math.ceil((e.ttl + slack) / 1000))
  for _, r in ipairs(e.to) do
    local id = r.id or id_of(r.name, sequence)
    write_message(message_key(r.name, id), '{"id":"' .. id .. '","recipient":' .. r.json, e.rest, seconds)
    index(r.name, id, {sequence = sequence, size = e.size, expires = now + e.ttl, received = e.received, from = e.from, new = r.new,
      room = e.room, extra = r.extra, shortened = e.shortened})
    if call('TTL', inbox_key(r.name)) < seconds then call('EXPIRE', inbox_key(r.name), seconds) end
    if noted then call('HSET', note_key(sequence) .. ':copies', r.name, id) end
    ids[#ids + 1] = id
  end
  if noted then
    call('HSET', note_key(sequence), 'note', e.note, 'room', e.room, 'size', e.size - e.room, 'received', e.received,
      'expires', now + e.ttl, 'from', e.from)
    call('ZADD', 'holdmail:notes', sequence, sequence)
  end
end

-- no_room returns the refusal for a limit. Expired mail must never be the reason: the caller removes it and tries again.
local function no_room(full)
  if is_expired('holdmail:expiry') or is_expired('holdmail:extras') then return {'expired'} end
  return full == 'holdmail:extras' and {'full'} or refuse(full) -- the reference service removes no extra copies
end

-- deposit keeps all envelopes, or none if one of them exceeds a limit.
local function deposit(envelopes, limits)
  for _, e in ipairs(envelopes) do
    local full = admit(e, limits)
    if full then return no_room(full) end
  end
  local ids = {'ok'}
  for _, e in ipairs(envelopes) do keep(e, ids, limits.slack) end
  save()
  return ids
end

-- prepare does what must be done before the limits are checked.
local may_expire = true
local function prepare(envelopes)
  may_expire = may_expire and expire(16) > 0
  for _, e in ipairs(envelopes) do
    for _, r in ipairs(e.to) do adopt_if_changed(r.name) end
  end
  if unsaved_length > 0 then save() end
end
