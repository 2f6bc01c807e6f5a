-- waiting lists the copies and the deliveries that expire last, for somebody who has not opened the store. It only reads.
function calls.waiting()
  local limit, row = number(), text()
  local relays = redis.pcall('PUBSUB', 'NUMSUB', 'holdmail:' .. redis.sha1hex(secret .. 'channel'):sub(1, 16))
  local reply = {'ok', redis.sha1hex(secret .. 'origin'):sub(1, 32), relays[2] or 0, call('ZSCORE', 'holdmail:row keys', row) and 1 or 0, 0}
  if reply[3] > 0 then return reply end
  local function unexpired(key)
    local all = call('ZREVRANGEBYSCORE', key, '+inf', string.format('(%.0f', now), 'LIMIT', 0, limit + 1)
    if #all > limit then reply[5], all[#all] = 1, nil end
    return ipairs(all)
  end
  local function add(delivery, sequence, received, expires)
    for _, v in ipairs({delivery, sequence, received, expires - now}) do reply[#reply + 1] = v end
  end
  for _, member in unexpired('holdmail:expiry') do
    local id, recipient = copy_in(member)
    local copy = copy_of(recipient, id)
    if copy and call('EXISTS', message_key(recipient, id)) == 1 then add('', copy.sequence, copy.received, copy.expires) end
  end
  for _, id in unexpired('holdmail:deliveries:expiry') do
    local d = call('HMGET', delivery_key(id), 'received', 'expires')
    if d[1] then add(id, 0, d[1], d[2]) end
  end
  return reply
end
