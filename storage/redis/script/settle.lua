-- settle replaces a note, removes copies of its envelope, makes others extra ones, and adds new mail.
function calls.settle()
  local sequence, compare, from_note = sequence_of(note_owner, text()), text() == '1', text()
  local replace, note, remove, extras = text() == '1', text(), {}, {}
  for i = 1, number() do remove[i] = text() end
  for i = 1, number() do extras[i] = {recipient = text(), as = text()} end
  local limits, envelopes = read_limits(), read_envelopes()
  if #envelopes == 0 then use_reserve() end
  prepare(envelopes)
  local noted = sequence and note_of(sequence)
  if not noted then return {'gone'} end
  local key = note_key(sequence)
  if compare and call('HGET', key, 'note') ~= from_note then return {'changed'} end
  if replace and #note > tonumber(call('HGET', key, 'room')) then return {'long'} end
  local from, removed = call('HGET', key, 'from'), {}
  for _, recipient in ipairs(remove) do
    local id = call('HGET', key .. ':copies', recipient)
    if id then
      removed[#removed + 1] = {recipient = recipient, id = id, copy = copy_of(recipient, id)}
      tally(recipient, removed[#removed].copy, -1)
    end
  end
  local changed = {}
  for _, e in ipairs(extras) do
    e.id = call('HGET', key .. ':copies', e.recipient)
    e.copy = e.id and copy_of(e.recipient, e.id)
    if e.copy and not e.copy.extra then
      e.copy.extra = extra_for(e.as, knows(person_of(e.recipient)))
      if not fits_extras(e.copy, limits) then return no_room('holdmail:extras') end
      tally_extra(e.copy, 1)
      changed[#changed + 1] = e
    end
  end
  local like = #envelopes > 0 and copy_of(noted[6], noted[7]) or {}
  for _, e in ipairs(envelopes) do e.from, e.shortened = from, e.shortened or like.shortened end
  local reply = deposit(envelopes, limits)
  if reply[1] ~= 'ok' then return reply end
  if replace then
    call('HSET', key, 'note', note)
    log_note_change(sequence)
  else
    drop_note(sequence)
  end
  for _, e in ipairs(changed) do index(e.recipient, e.id, e.copy) end
  for _, r in ipairs(removed) do delete(r.recipient, {[r.id] = r.copy}) end
  return reply
end
