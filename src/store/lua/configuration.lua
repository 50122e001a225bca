-- Applies a configuration file as one change. Called by cts-auth on the master.

local function is_unchanged(guard)
  local hash, values = CONTROL .. guard.hash, {}
  if guard.isWhole and call('HLEN', hash) ~= #guard.fields then return false end
  for i, field in ipairs(guard.fields) do values[i] = call('HGET', hash, field) or '' end
  return redis.sha1hex(table.concat(values, '\n')) == guard.digest
end

-- netq_configure edit
-- Runs the edit's function calls and returns OK. Returns TAKEN, and writes nothing, if anything that they
-- were planned from has changed. Redis cannot roll back, so the planner leaves no call a reason to refuse.
local function configure(keys, args)
  local edit = decode(args[1])
  for _, guard in ipairs(edit.guards) do
    if not is_unchanged(guard) then return 'TAKEN' end
  end
  for _, name in ipairs(edit.newDevices) do
    if is_agent_name(name) then return 'TAKEN' end
  end
  for _, name in ipairs(edit.newDevices) do call('HSET', OWNERS, name, POLLED_OWNER) end
  for _, words in ipairs(edit.calls) do SERVER_FUNCTIONS[table.remove(words, 1)](keys, words) end
  return 'OK'
end

register_for_servers('netq_configure', configure, 'allow-oom')
