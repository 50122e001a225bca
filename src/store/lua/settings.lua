-- Named settings: API tokens, enrollment tokens, snapshots, suppressions, validations and threshold rules.
-- Called by cts-auth on the master.

-- Per kind of setting. Operators could not keep track of more.
local DEFAULT_MAX_RECORDS = 100

-- netq_token <hash> add name field record [max-records]
-- netq_token <hash> del name
-- Adds or deletes a named JSON record in a setting's hash (settings/framework/registry.ts) or in
-- enrollment-tokens. `field` is a token's digest, or otherwise the name. Returns OK, TAKEN (the name exists),
-- FULL or UNKNOWN (no such name).
-- netq_token <hash> replace name record previous
-- Replaces a record if its text is still `previous`, which is empty for none. Returns OK, or otherwise TAKEN.
-- netq_token blueprint|checks|intent set field text
-- Replaces the blueprint, a server's custom checks or the intent. Empty text deletes the field.
local function edit_setting(_, args)
  local hash, action, name = CONTROL .. args[1], args[2], args[3]
  if action == 'set' then
    if args[4] == '' then call('HDEL', hash, name) else call('HSET', hash, name, args[4]) end
    return 'OK'
  end
  if action == 'replace' then
    if (call('HGET', hash, name) or '') ~= args[5] then return 'TAKEN' end
    call('HSET', hash, name, args[4])
    return 'OK'
  end
  local fields = call('HGETALL', hash)
  -- An expired suppression or API token is kept until its name or its slot is needed.
  local field, expired
  local settled = now_ms() - max(0, unsettled_ms(now_ms()))
  for i = 1, #fields, 2 do
    local entry = decode(fields[i + 1])
    if entry.name == name then field = fields[i] end
    if entry['until'] and entry['until'] <= settled and (entry.name == name or not expired) then
      expired = fields[i]
    end
  end
  if action == 'del' then
    if not field then return 'UNKNOWN' end
    call('HDEL', hash, field)
    return 'OK'
  end
  if field and field ~= expired then return 'TAKEN' end
  if field or #fields >= 2 * (tonumber(args[6]) or DEFAULT_MAX_RECORDS) then
    if not expired then return 'FULL' end
    call('HDEL', hash, expired)
  end
  call('HSET', hash, args[4], args[5])
  return 'OK'
end

register_for_servers('netq_token', edit_setting, 'allow-oom')

-- netq_token_use uses
-- Stores the last use in the records of API tokens. `uses` is a JSON list of {name, created, at, address}.
-- Tokens that were deleted or have a later use are skipped, unless a wrong clock has put that in the future.
local function record_token_use(_, args)
  local hash, uses = CONTROL .. 'tokens', {}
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
