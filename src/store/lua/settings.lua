-- For cts-auth: who may ask over the REST API, who may enrol a new host, which moments have a name, what
-- checks do not count, and which are made again and again.

-- More than these, and nobody knows any more what each is for.
local MAX_TOKENS = 100

-- netq_token tokens|enrolment-tokens|moments|suppressions|validations add name digest record | del name
-- (cts-auth of the master) Keeps the digest of a token, or the name of what has one, with what is known of
-- it as JSON, or deletes the one of this name. Returns OK; TAKEN: there is one of this name; FULL; UNKNOWN:
-- there is none. netq_token checks set name text keeps what checks judge by, in the place of what was there.
local function token(_, args)
  local tokens, step, name = CONTROL .. args[1], args[2], args[3]
  if step == 'set' then
    if args[4] == '' then call('HDEL', tokens, name) else call('HSET', tokens, name, args[4]) end
    return 'OK'
  end
  local known = call('HGETALL', tokens)
  -- A suppression that is over stays for questions of the past, until its name or its place is needed.
  local digest, over
  for i = 1, #known, 2 do
    local one = decode(known[i + 1])
    if one.name == name then digest = known[i] end
    if one['until'] and one['until'] <= now_ms() and (one.name == name or not over) then over = known[i] end
  end
  if step == 'del' then
    if not digest then return 'UNKNOWN' end
    call('HDEL', tokens, digest)
    return 'OK'
  end
  if digest and digest ~= over then return 'TAKEN' end
  if #known >= 2 * MAX_TOKENS then
    if not over then return 'FULL' end
    call('HDEL', tokens, over)
  end
  call('HSET', tokens, args[4], args[5])
  return 'OK'
end

register_for_servers('netq_token', token, 'allow-oom')
