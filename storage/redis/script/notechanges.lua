-- note_changes returns the version of the notes, the age of the store, whether it knows all changes since an earlier
-- version, and for each the id of the note and whether that was removed.
--
-- A version has the number of changes, the number of notes, and the last sequence. Relays of older versions record no
-- changes. If they have removed a note, or if a failover has undone something, the numbers do not add up.
function calls.note_changes()
  local before, notes, last = text():match('^(%d+) (%d+) (%d+)$')
  local changes = tonumber(call('HGET', 'holdmail:note changes', 'count')) or 0
  local sequence = call('HGET', 'holdmail:store', 'sequence') or '0'
  local version = string.format('%.0f %.0f %s', changes, call('ZCARD', 'holdmail:notes'), sequence)
  local reply, unknown = {'ok', version, now, 1}, {'ok', version, now, 0}
  if not before then return unknown end
  before, notes = tonumber(before), tonumber(notes)
  if changes < before or changes - before > max_note_changes or tonumber(sequence) < tonumber(last) then return unknown end
  local places = {}
  for n = before + 1, changes do places[#places + 1] = n % max_note_changes end
  for _, change in ipairs(#places > 0 and call('HMGET', 'holdmail:note changes', unpack(places)) or {}) do
    if not change then return unknown end
    local changed, removed = math.abs(tonumber(change)), tonumber(change) < 0
    if removed and changed <= tonumber(last) then notes = notes - 1 end
    reply[#reply + 1], reply[#reply + 2] = id_of(note_owner, changed), removed and 1 or 0
  end
  return call('ZCOUNT', 'holdmail:notes', '-inf', last) == notes and reply or unknown
end
