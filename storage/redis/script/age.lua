-- The age of the store is the caller's age, or the highest one that a relay has saved, so it never goes back. A store
-- of release 2 has only the field clock, which begins with its age.
local no_timeline = '----------------'
local timeline, listing_time, clock = ARGV[3]:sub(1, #no_timeline), ARGV[3]:sub(#no_timeline + 1, #no_timeline + 8), ARGV[3]:sub(#no_timeline + 9)
local lists_expired = listing_time ~= '\0\0\0\0\0\0\0\0' -- it is then the caller's wall-clock time
local own_age, saved_age = tonumber(ARGV[2]), tonumber(head.age) or 0
local clock_age = head.clock and #head.clock >= 8 and struct.unpack('>I8', head.clock) or 0
local now = math.max(own_age, saved_age, clock_age)

-- server_time returns the time of the server's clock, in milliseconds.
local function server_time()
  local t = call('TIME')
  return t[1] * 1000 + math.floor(t[2] / 1000)
end

-- save_clock saves the age, and what the next process needs to know about the clock.
local clock_saved = false
local function save_clock()
  if clock_saved then return end
  if own_age == now then
    call('HSET', 'holdmail:store', 'age', ARGV[2], 'clock', clock)
  else
    call('HSET', 'holdmail:store', 'age', string.format('%.0f', now))
  end
  clock_saved = true
end
