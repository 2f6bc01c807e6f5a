if ARGV[1] ~= 'begin' and not secret then return {'lost'} end
if line ~= '' and line ~= (head.line or no_line) then return {'other line'} end
return calls[ARGV[1]]()
