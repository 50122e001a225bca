-- Writes settings. Called by cts-auth on the master. settings.lua and devices.lua fill the two tables.

-- By the name that a record gives. Each takes the key of the hash, the record and its precondition, and
-- writes nothing. It returns nil if it holds, or else a list: the outcome, then the names in the way.
local PRECONDITIONS = {}
-- By hash, for those whose records have side effects. Each takes the key, the record, and a list of names
-- for the reply.
local WRITERS = {}

local function store_record(key, record)
  if record.text == '' then call('HDEL', key, record.field) else call('HSET', key, record.field, record.text) end
end

local function is_unchanged(guard)
  local hash = CONTROL .. guard.hash
  local values = {}
  if guard.isWhole and call('HLEN', hash) ~= #guard.fields then return false end
  for i, field in ipairs(guard.fields) do values[i] = call('HGET', hash, field) or '' end
  return redis.sha1hex(table.concat(values, '\n')) == guard.digest
end

-- netq_configure edit
-- Writes all records of an edit (settings/configuration-edit.ts), or none: Redis cannot roll back,
-- so every precondition is checked first. Returns the number of records that were stored before, and a list:
-- OK or the refusal, then the names of the devices that are held or in the way.
register_for_servers('netq_configure', function(_, args)
  local edit = decode(args[1])
  for _, guard in ipairs(edit.guards or {}) do
    if not is_unchanged(guard) then return { 0, { 'TAKEN' } } end
  end
  for _, record in ipairs(edit.records) do
    local requires = record.requires
    local refusal = requires and PRECONDITIONS[requires.is](CONTROL .. record.hash, record, requires)
    if refusal then return { 0, refusal } end
  end
  local existing = 0
  local reply = { 'OK' }
  for _, record in ipairs(edit.records) do
    local key = CONTROL .. record.hash
    local write = WRITERS[record.hash] or store_record
    if record.displaces then call('HDEL', key, record.displaces) end
    existing = existing + call('HEXISTS', key, record.field)
    write(key, record, reply)
  end
  return { existing, reply }
end, 'allow-oom')
