-- batch makes several calls. Each has its name, the number of its arguments, and these. The reply has the reply of each
-- call, or the text of its error. A replica can write nothing, so there the whole batch fails.
function calls.batch()
  local all, at, replies = ARGV, position + 1, {'ok'}
  in_batch = true
  while all[at] do
    local last = at + 1 + all[at + 1]
    ARGV, position, at = {all[at], all[2], all[3], unpack(all, at + 2, last)}, 3, last + 1
    local ok, reply = pcall(calls[ARGV[1]])
    drop_changes()
    if not ok then
      reply = tostring(type(reply) == 'table' and reply.err or reply)
      if reply:find('READONLY ', 1, true) then return redis.error_reply(reply) end
    end
    replies[#replies + 1] = reply
  end
  write_totals()
  return replies
end
