-- Devices without an agent, and their credentials. Called by cts-auth on the master. Each function returns
-- a list: the outcome, then the names of the devices that are in the way or held.

local DEVICES, CREDENTIALS = CONTROL .. 'devices', CONTROL .. 'credentials'

-- Lists the devices whose field has this value. Searching the text is cheaper than decoding it.
local function find_devices(field, value)
  local found, text = {}, '"' .. field .. '":"' .. value .. '"'
  for _, record in ipairs(call('HVALS', DEVICES)) do
    if find(record, text, 1, true) then found[#found + 1] = decode(record) end
  end
  return found
end

local function put_record(hash, name, record, max_records)
  if call('HEXISTS', hash, name) == 0 and call('HLEN', hash) >= tonumber(max_records) then return 'FULL' end
  return call('HSET', hash, name, record) == 1 and 'ADDED' or 'UPDATED'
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

-- netq_put_credential record max-records [planned]
-- Returns ADDED, UPDATED or FULL, and the devices that use the credential and are now held. With `planned`,
-- the caller holds them itself.
local function put_credential(_, args)
  local credential = decode(args[1])
  forget_attempts(credential.name, credential.created)
  local is_new_login = not is_same_login(call('HGET', CREDENTIALS, credential.name), args[1])
  local reply = { put_record(CREDENTIALS, credential.name, args[1], args[2]) }
  if args[3] or reply[1] == 'FULL' then return reply end
  for _, device in ipairs(find_users(credential.name)) do
    if is_new_login then hold_token_device(DEVICES, device) end
    if device.isHeld then reply[#reply + 1] = device.name end
  end
  return reply
end

-- netq_del_credential name [unused]
-- Returns DELETED, UNKNOWN or USED. With `unused`, the caller has searched the devices.
local function delete_credential(_, args)
  local reply = { 'USED' }
  for _, device in ipairs(args[2] and {} or find_users(args[1])) do reply[#reply + 1] = device.name end
  if #reply > 1 then return reply end
  forget_attempts(args[1])
  return { call('HDEL', CREDENTIALS, args[1]) == 1 and 'DELETED' or 'UNKNOWN' }
end

-- netq_put_device record max-records may-move [replaces]
-- Stores a device and reserves its hostname. Returns ADDED, UPDATED, FULL, NOCREDENTIAL, AGENT (the name is
-- an agent's), ADDRESS (another device has this address and port), NAME (the device of this name has
-- another address or port, and may-move is not 1) or CHANGED (`replaces` is not the time of the stored
-- record, or 0 without one: the caller has not seen the fingerprint that it would overwrite).
local function put_device(_, args)
  local device = decode(args[1])
  local name = device.name
  for _, credential in ipairs({ device.credential, device.jumpCredential }) do
    if call('HEXISTS', CREDENTIALS, credential) == 0 then return { 'NOCREDENTIAL' } end
  end
  if is_agent_name(name) then return { 'AGENT' } end
  local is_in_place = false
  for _, other in ipairs(find_devices('address', device.address)) do
    if other.port == device.port then
      if other.name ~= name then return { 'ADDRESS', other.name } end
      is_in_place = true
    end
  end
  if not is_in_place and args[3] ~= '1' and call('HEXISTS', DEVICES, name) == 1 then return { 'NAME' } end
  local replaces, stored = tonumber(args[4] or ''), call('HGET', DEVICES, name)
  if replaces and replaces ~= (stored and decode(stored).created or 0) then return { 'CHANGED' } end
  local outcome = put_record(DEVICES, name, args[1], args[2])
  if outcome ~= 'FULL' then call('HSET', OWNERS, name, POLLED_OWNER) end
  return { outcome }
end

-- netq_del_device name
-- Deletes the record. The master's assigner then removes the node. Returns DELETED or UNKNOWN.
local function delete_device(_, args)
  local name = args[1]
  if call('HDEL', DEVICES, name) == 0 then return { 'UNKNOWN' } end
  -- The assigner does not know a device that it has never assigned.
  if call('HEXISTS', DATA .. 'assignments', name) == 0 and call('SISMEMBER', DATA .. 'hosts', name) == 0
    and call('HGET', OWNERS, name) == POLLED_OWNER then
    call('HDEL', OWNERS, name)
  end
  return { 'DELETED' }
end

register_for_servers('netq_put_credential', put_credential, 'allow-oom')
register_for_servers('netq_del_credential', delete_credential, 'allow-oom')
register_for_servers('netq_put_device', put_device, 'allow-oom')
register_for_servers('netq_del_device', delete_device, 'allow-oom')
