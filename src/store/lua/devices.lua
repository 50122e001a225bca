-- The preconditions and side effects of devices without an agent and their credentials, for netq_configure.

local DEVICES = CONTROL .. 'devices'
local CREDENTIALS = CONTROL .. 'credentials'

-- Lists the devices whose field has this value. Searching the text is cheaper than decoding it.
local function find_devices(field, value)
  local found = {}
  local text = '"' .. field .. '":"' .. value .. '"'
  for _, record in ipairs(call('HVALS', DEVICES)) do
    if find(record, text, 1, true) then found[#found + 1] = decode(record) end
  end
  return found
end

-- Forgets the login attempts of a credential, except those of the version that was added at `created`.
local function forget_attempts(name, created)
  local key = DATA .. 'login-attempts'
  for _, field in ipairs(call('HKEYS', key)) do
    local owner, version = match(field, '^(.*) (%S+)$')
    if owner == name and tonumber(match(version, '%d*$')) ~= created then call('HDEL', key, field) end
  end
end

local function find_users(credential)
  local users = find_devices('credential', credential)
  for _, device in ipairs(find_devices('jumpCredential', credential)) do
    if device.credential ~= credential then users[#users + 1] = device end
  end
  return users
end

PRECONDITIONS['unused-credential'] = function(key, record)
  local refusal = { 'USED' }
  for _, device in ipairs(find_users(record.field)) do refusal[#refusal + 1] = device.name end
  if #refusal > 1 then return refusal end
  return PRECONDITIONS.existing(key, record)
end

PRECONDITIONS['no-agent'] = function(_, record)
  if is_agent_name(record.field) then return { 'TAKEN' } end
end

-- Refuses with NOCREDENTIAL, AGENT (the name is an agent's), ADDRESS (another device has this address and
-- port), NAME (the device of this name has another address or port, and may not move), CHANGED (`replaces` is
-- not the time of the stored record, or 0 without one: the caller has not seen the fingerprint that it would
-- overwrite) or FULL.
PRECONDITIONS['valid-device'] = function(key, record, requires)
  local device = decode(record.text)
  for _, credential in ipairs({ device.credential, device.jumpCredential }) do
    if call('HEXISTS', CREDENTIALS, credential) == 0 then return { 'NOCREDENTIAL' } end
  end
  if is_agent_name(device.name) then return { 'AGENT' } end
  local is_in_place = false
  for _, other in ipairs(find_devices('address', device.address)) do
    if other.port == device.port then
      if other.name ~= device.name then return { 'ADDRESS', other.name } end
      is_in_place = true
    end
  end
  local stored = call('HGET', key, device.name)
  if stored and not is_in_place and not requires.mayMove then return { 'NAME' } end
  if requires.replaces and requires.replaces ~= (stored and decode(stored).created or 0) then return { 'CHANGED' } end
  return PRECONDITIONS['within-limit'](key, record, requires)
end

-- With `holdsDevices`, it adds the devices that use the credential and are now held to the reply.
function WRITERS.credentials(key, record, reply)
  local previous = call('HGET', key, record.field)
  forget_attempts(record.field, record.text ~= '' and decode(record.text).created or nil)
  store_record(key, record)
  if not record.holdsDevices then return end
  local is_new_login = not is_same_login(previous, record.text)
  for _, device in ipairs(find_users(record.field)) do
    if is_new_login then hold_token_device(DEVICES, device) end
    if device.isHeld then reply[#reply + 1] = device.name end
  end
end

-- A device reserves its hostname. After a deletion, the master's assigner removes the node.
function WRITERS.devices(key, record)
  local name = record.field
  store_record(key, record)
  if is_agent_name(name) then return end
  if record.text ~= '' then
    call('HSET', OWNERS, name, POLLED_OWNER)
  elseif call('HEXISTS', DATA .. 'assignments', name) == 0 and call('SISMEMBER', DATA .. 'hosts', name) == 0 then
    -- The assigner does not know a device that it has never assigned.
    call('HDEL', OWNERS, name)
  end
end
