-- The values of all rows are in one hash, and a sorted set has their keys in order. In arguments, an empty value
-- stands for a row that does not exist.
local values, keys = 'holdmail:rows', 'holdmail:row keys'

function calls.row() return {'ok', call('HGET', values, text())} end

-- rows returns the keys and the values in a range.
function calls.rows()
  local reply = {'ok'}
  for _, key in ipairs(call('ZRANGEBYLEX', keys, '[' .. text(), '(' .. text(), 'LIMIT', 0, text())) do
    reply[#reply + 1] = key
    reply[#reply + 1] = call('HGET', values, key)
  end
  return reply
end

local function set_row(key, value)
  if value == '' then
    call('HDEL', values, key)
    call('ZREM', keys, key)
  else
    call('HSET', values, key, value)
    call('ZADD', keys, 0, key)
  end
end

-- change_rows makes a change. If a counter would exceed its limit, it returns the key of that counter instead.
function calls.change_rows()
  if text() == '1' then use_reserve() end
  for _ = 1, number() do
    local key, expected = text(), text()
    if (call('HGET', values, key) or '') ~= expected then return {'changed'} end
  end
  local changed = {}
  for _ = 1, number() do
    local key, add, max = text(), number(), number()
    local sum = tonumber(call('HGET', values, key) or 0) + add
    if add > 0 and max > 0 and sum > max then return {'ok', key} end
    changed[#changed + 1] = {key, sum > 0 and string.format('%.0f', sum) or ''}
  end
  for _ = 1, number() do changed[#changed + 1] = {text(), text()} end
  if #changed == 0 then return {'ok'} end
  save_clock() -- the first write decides whether the server has the memory
  for _, row in ipairs(changed) do set_row(row[1], row[2]) end
  return {'ok'}
end

function calls.source_name() return {'ok', source_of(text(), text())} end
