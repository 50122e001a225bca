-- The last use of API tokens. Called by cts-auth on the master.

-- netq_token_use uses
-- Stores the last use in the records of API tokens. `uses` is a JSON list of {name, created, at, address}.
-- Tokens that were deleted or have a later use are skipped, unless a wrong clock has put that in the future.
local function record_token_use(_, args)
  local hash = CONTROL .. 'tokens'
  local uses = {}
  for _, use in ipairs(decode(args[1])) do uses[use.name] = use end
  local fields = call('HGETALL', hash)
  for i = 1, #fields, 2 do
    local token = decode(fields[i + 1])
    local use = uses[token.name]
    local last = type(token.lastUse) == 'table' and token.lastUse.at or 0
    if use and use.created == token.created and (use.at > last or last > now_ms() + 60000) then
      token.lastUse = { at = use.at, address = use.address }
      call('HSET', hash, fields[i], cjson.encode(token))
    end
  end
  return 'OK'
end

register_for_servers('netq_token_use', record_token_use, 'allow-oom')
