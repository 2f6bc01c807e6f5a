-- remove removes messages of one recipient. With remembered, the recipient is recorded as an owner who removes mail.
local function remove(remembered)
  use_reserve()
  local recipient, ids, copies, removed, from = text(), {}, {}, 0, nil
  adopt_if_changed(recipient)
  for i = position + 1, #ARGV do
    local id = ARGV[i]
    local copy = not copies[id] and copy_of(recipient, id)
    if copy then ids[#ids + 1], copies[id] = id, copy end
  end
  for _, id in ipairs(missing(recipient, ids, #ids)) do -- Redis has expired them
    drop_copy(recipient, id)
    copies[id] = nil
  end
  for _, id in ipairs(ids) do
    local copy = copies[id]
    if copy then
      tally(recipient, copy, -1)
      if now < copy.expires then
        removed, from = removed + 1, from or copy.from
      end
    end
  end
  delete(recipient, copies)
  if from and remembered then remember(person_of(recipient), from) end
  save()
  return {'ok', removed}
end

function calls.remove() return remove(true) end
function calls.remove_selftest() return remove(false) end
