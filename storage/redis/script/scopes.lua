-- scopes_of returns some scopes of the policies of a recipient, and the cursor for more.
function calls.scopes_of()
  local recipient, cursor = text(), text()
  local found = call('HSCAN', 'holdmail:policies', cursor == '' and '0' or cursor, 'MATCH', '*' .. recipient, 'COUNT', 1000)
  local reply = {'ok', found[1] == '0' and '' or found[1]}
  for i = 1, #found[2], 2 do reply[#reply + 1] = found[2][i] end
  return reply
end
