-- settle replaces a note, removes copies of its envelope, and adds new mail.
function calls.settle()
  local sequence, compare, from_note = sequence_of(note_owner, text()), text() == '1', text()
  local replace, note, remove = text() == '1', text(), {}
  for i = 1, number() do remove[i] = text() end
  local limits, envelopes = read_limits(), read_envelopes()
  if #envelopes == 0 then use_reserve() end
  prepare(envelopes)
  if not sequence or not note_of(sequence) then return {'gone'} end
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
  for _, e in ipairs(envelopes) do e.from = from end
  local reply = deposit(envelopes, limits)
  if reply[1] ~= 'ok' then return reply end
  if replace then
    call('HSET', key, 'note', note)
    log_note_change(sequence)
  else
    drop_note(sequence)
  end
  for _, r in ipairs(removed) do delete(r.recipient, {[r.id] = r.copy}) end
  return reply
end
