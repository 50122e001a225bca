-- The assignment of polled devices to pollers, and the pollers' sessions. A poller connects like an agent,
-- and proves with the poller key that it runs on a server.

local ASSIGNMENTS = DATA .. 'assignments'
local POLLERS = DATA .. 'pollers'
local TRIGGERS = DATA .. 'triggers'
local REACH = DATA .. 'reach'

-- netq_poller_key key servers
-- Replaces the key, and forgets all pollers. Called by cts-auth on the master when the server list changes.
local function set_poller_key(_, args)
  call('HSET', CONTROL .. 'poller-key', 'key', args[1], 'servers', args[2])
  call('HSET', CONTROL .. 'cluster', 'poller-key', redis.sha1hex(args[1]))
  call('DEL', POLLERS)
  return 'OK'
end

-- netq_assign_devices [host server]...
-- Moves each device to a server's poller under a new epoch, and ends the previous poller's session. An empty
-- server only ends the assignment. A hostname that an agent holds is skipped. Called by cts-auth on the
-- master. During a drill no device is assigned, and so none is polled.
local function assign_devices(_, args)
  if call('HEXISTS', CONTROL .. 'cluster', 'drill') == 1 then return 'OK' end
  for i = 1, #args, 2 do
    local host = args[i]
    local server = args[i + 1]
    local owner = call('HGET', OWNERS, host)
    local is_free = owner == POLLED_OWNER or not owner and call('SISMEMBER', DATA .. 'hosts', host) == 0
    if is_free then call('HDEL', agent_key(host), 'session') end
    call('HDEL', TRIGGERS, host)
    if is_free and server ~= '' then
      call('HSET', OWNERS, host, POLLED_OWNER)
      call('HSET', ASSIGNMENTS, host, int(call('HINCRBY', CONTROL .. 'cluster', 'poller-epoch', 1)) .. ' ' .. server)
    else
      call('HDEL', ASSIGNMENTS, host)
      call('HDEL', REACH, host)
    end
  end
  return 'OK'
end

local function check_poller_key(key)
  if not key or #key > 100 or redis.sha1hex(key) ~= call('HGET', CONTROL .. 'cluster', 'poller-key') then
    return refused_error('invalid poller key')
  end
end

local function check_poller(key, server)
  local problem = check_poller_key(key)
  if problem then return problem end
  if not server or #server > 45 or not match(server, '^[%x%.:]+$') then return refused_error('invalid server') end
end

-- netq_poller_beat key server [host]...
-- Records that a poller is alive, and that these devices have sent it a trap. Returns the poller's own
-- devices for which any poller has received one.
local function poller_heartbeat(_, args)
  local problem = check_poller(args[1], args[2])
  local server = args[2]
  if problem then return problem end
  call('HSET', POLLERS, server, int(now_ms()))
  for i = 3, #args do
    local assignment = call('HGET', ASSIGNMENTS, args[i])
    if assignment then call('HSET', TRIGGERS, args[i], match(assignment, '%S+$')) end
  end
  local triggered = {}
  for _, host in ipairs(call('HKEYS', TRIGGERS)) do
    if call('HGET', TRIGGERS, host) == server then
      triggered[#triggered + 1] = host
      call('HDEL', TRIGGERS, host)
    end
  end
  return triggered
end

-- netq_poller_reach key server host silent|answered
-- Records whether a device has answered a server. Silence at its own poller starts a round in which the
-- others try it, and an answer there ends the round.
local function poller_reach(_, args)
  local problem = check_poller(args[1], args[2])
  local server = args[2]
  local host = args[3]
  local outcome = args[4]
  if problem then return problem end
  if outcome ~= 'silent' and outcome ~= 'answered' then return refused_error('invalid outcome') end
  local is_owner = match(call('HGET', ASSIGNMENTS, host) or '', '%S+$') == server
  local stored = call('HGET', REACH, host)
  if is_owner and outcome == 'answered' then
    call('HDEL', REACH, host)
  elseif is_owner or stored then
    local results = is_owner and {} or decode(stored)
    results[server] = outcome
    call('HSET', REACH, host, cjson.encode(results))
  end
  return 'OK'
end

-- netq_poller_hello key server host epoch id session time
-- Like netq_hello, for the poller that has the device under this epoch.
-- Errors: FOREIGN if the device has moved or is deleted; LIMITED code limit ms.
local function poller_hello(_, args)
  local problem = check_poller(args[1], args[2])
  if problem then return problem end
  local host = canonical_host(args[3])
  local epoch = parse_uint(args[4])
  local time = parse_uint(args[7])
  if not host or not epoch or not time or not is_id(args[5]) or not is_id(args[6]) then
    return refused_error('malformed hello')
  end
  if call('HGET', ASSIGNMENTS, host) ~= int(epoch) .. ' ' .. args[2] or call('HGET', OWNERS, host) ~= POLLED_OWNER then
    return redis.error_reply('FOREIGN ' .. host .. ' is not assigned to this poller in epoch ' .. int(epoch))
  end
  local cluster = read_cluster()
  local now = now_ms()
  local fields = call('HMGET', agent_key(host), 'id', 'mark', 'shift')
  -- An operator has added the device, so the rate of new hosts is not limited.
  local error_reply = check_fence(cluster) or not fields[1] and check_new_host_limits(cluster, now, 'device')
  if error_reply then return error_reply end
  if not fields[1] then count_new_host(cluster, now, 'device') end
  call('SADD', DATA .. 'hosts', host)
  open_session(host, args[5], args[6], now, time, fields[3], cluster)
  return build_full_reply(tonumber(fields[2] or 0), cluster)
end

-- netq_poller_logins key credential [expected attempts]
-- Reads the login attempts of a credential or, if they are still `expected`, replaces them. Returns OK or
-- STALE, the attempts, the time, and the number of servers.
local function poller_logins(_, args)
  local problem = check_poller_key(args[1])
  local credential = args[2]
  local attempts = args[4]
  if problem then return problem end
  if not credential or #credential > 200 or attempts and (#attempts > 4096 or not is_json(attempts)) then
    return refused_error('malformed login attempts')
  end
  local key = DATA .. 'login-attempts'
  local outcome = 'OK'
  local stored = call('HGET', key, credential) or '[]'
  if attempts and stored ~= args[3] then
    outcome = 'STALE'
  elseif attempts then
    stored = attempts
    -- HDEL alone may replicate nothing, and WAIT would then confirm nothing.
    call('HSET', key, credential, attempts)
    if attempts == '[]' then call('HDEL', key, credential) end
  end
  local _, spaces = (read_cluster()[1] or ''):gsub(' ', '')
  return { outcome, stored, now_ms(), spaces + 1 }
end

register_for_servers('netq_poller_key', set_poller_key, 'allow-oom')
register_for_servers('netq_assign_devices', assign_devices, 'allow-oom')
register('netq_poller_beat', poller_heartbeat, 'allow-oom')
register('netq_poller_reach', poller_reach, 'allow-oom')
register('netq_poller_hello', poller_hello, 'allow-oom')
register('netq_poller_logins', poller_logins, 'allow-oom')
