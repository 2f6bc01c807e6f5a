-- notes returns up to count noted envelopes, and stops after max bytes of notes.
function calls.notes()
  local from, at, count, max = text(), text(), number(), number()
  local after, last = positions(at)
  if not after then
    after = from == '' and 0 or sequence_of(note_owner, from)
    if not after then return {'invalid'} end
    after, last = string.format('%.0f', after), call('HGET', 'holdmail:store', 'sequence') or '0'
  end
  local reply, found, more = {'ok', ''}, sequences('holdmail:notes', after, last, count)
  for _, sequence in ipairs(found) do
    if max <= 0 then
      more = true
      break
    end
    local note = note_of(tonumber(sequence))
    for _, v in ipairs(note or {}) do reply[#reply + 1] = v end
    max = max - (note and #note[2] or 0)
    after = sequence
  end
  if more then reply[2] = cursor(after, last) end
  return reply
end

function calls.noted()
  local sequence = sequence_of(note_owner, text())
  local note = sequence and note_of(sequence)
  if not note then return {'gone'} end
  table.insert(note, 1, 'ok')
  return note
end
