-- The files in this folder are the scripts of the engine: see script.go. Redis runs a script without
-- interruption, so each call happens completely or, if it is refused, not at all. ARGV has the name of the
-- call, the age of the store in milliseconds, what clockArgument in clock.go returns, and the
-- arguments. A reply begins with "ok", or with the reason of a refusal.
--
-- Keys beginning with didcomm: belong to the reference service. Keys beginning with holdmail: are an
-- index of them, and everything else that the engine keeps. See docs/dev/redis.md.

local call, ARGV = redis.call, ARGV -- a batch gives each call its own ARGV
local position = 3
local calls = {} -- by name
local secret, head = nil, {}
secret, head.timeline, head.age, head.clock = unpack(call('HMGET', 'holdmail:store', 'secret', 'line', 'age', 'clock'))

local function text()
  position = position + 1
  return ARGV[position]
end

local function number()
  position = position + 1
  return tonumber(ARGV[position])
end

-- use_reserve is called first by calls that must work when the server has no memory. Redis allows a script
-- to write then if it has begun with a command that needs none.
local has_reserve = false
local function use_reserve()
  has_reserve = has_reserve or call('DEL', 'holdmail:none')
end
