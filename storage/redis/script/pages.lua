-- Lists are returned in pages, so that no call keeps others waiting for long. A reply has a cursor and the
-- elements. The cursor consists of the positions of the last element in this page and in the list. It is empty
-- after the last page.

local function cursor(after, last) return after .. ' ' .. last end

local function positions(cursor) return cursor:match('^(%S+) (%S+)$') end

-- first returns the first elements of found, and whether there are more.
local function first(count, found)
  local more = #found > count
  for i = #found, count + 1, -1 do found[i] = nil end
  return found, more
end

-- sequences returns up to count members between two positions of an index, and whether there are more.
local function sequences(key, after, last, count)
  return first(count, call('ZRANGEBYSCORE', key, '(' .. after, last, 'LIMIT', 0, count + 1))
end
