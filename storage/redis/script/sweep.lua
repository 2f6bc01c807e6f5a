function calls.expire()
  if not is_expired('holdmail:expiry') and not is_expired('holdmail:extras') then return {'ok', 0} end
  use_reserve()
  local n = expire(1000)
  if n == 0 then n = forget_extras(1000) end
  save()
  return {'ok', n}
end
