-- The master's heartbeat and the cluster membership. Called by cts-auth.

-- The version of the key layout (store/migrations).
local FORMAT_VERSION = '@FORMAT@'

-- netq_marker epoch keep-from keep-stats-from reason [ip role]...
-- The master's heartbeat, sent by its cts-auth every second. It proves that the master is writable, and lets
-- replicas be compared: (epoch, n) grows with every call. It trims log entries older than keep-from and
-- statistics older than keep-stats-from (ms), and timestamps role changes. A new master is recorded with
-- `reason`, and so is the same master when it is re-elected in a new epoch after a full stop.
-- Returns the new n.
local ELECTION_REASON = 'election after a full stop'
local function master_heartbeat(_, args)
  local cluster = CONTROL .. 'cluster'
  local now = now_ms()
  local fields = call('HMGET', cluster, 'marker-time', 'marker-epoch', 'writable-since')
  -- Five missed heartbeats are an outage. Agents may have been unable to write, so their silence starts now.
  -- A step of the clock is treated alike, and so is a time that one has left in the future.
  local elapsed = follow_clock(now, tonumber(fields[1] or now))
  if not fields[1] or not fields[3] or not elapsed or fields[3] - now > MAX_HEARTBEAT_PAUSE_MS then
    call('HSET', cluster, 'writable-since', int(now))
  end
  local epoch = max(parse_uint(args[1]) or 0, tonumber(fields[2] or 0))
  call('HSET', cluster, 'marker-epoch', int(epoch), 'marker-time', int(now))
  local log_lead = advance_stream('log', now, elapsed)
  local stats_lead = advance_stream('stats', now, elapsed)
  -- The caller may have read the clock on the other side of a jump.
  if elapsed and args[2] - now <= MAX_HEARTBEAT_PAUSE_MS then
    trim_stream('log', args[2], log_lead)
    trim_stream('stats', args[3], stats_lead)
  end
  local roles = CONTROL .. 'roles'
  local present = {}
  local from = nil
  local to = nil
  local changed = false
  for i = 5, #args, 2 do
    local ip = args[i]
    local role = args[i + 1]
    present[ip] = true
    local old = call('HGET', roles, ip)
    local old_role = old and match(old, '^(%S+)')
    if old_role ~= role or match(old, '%d+$') - now > MAX_HEARTBEAT_PAUSE_MS then
      call('HSET', roles, ip, role .. ' ' .. int(now))
      changed = true
    end
    if old_role == 'master' and role ~= 'master' then from = ip end
    if old_role ~= 'master' and role == 'master' then to = ip end
    if old_role == 'master' and role == 'master' and args[4] == ELECTION_REASON
      and epoch > tonumber(fields[2] or 0) then
      from, to = ip, ip
    end
  end
  for _, ip in ipairs(call('HKEYS', roles)) do
    if not present[ip] then
      if match(call('HGET', roles, ip), '^master') then from = ip end
      call('HDEL', roles, ip)
      changed = true
    end
  end
  if changed then call('HSET', cluster, 'changed', int(now)) end
  if to then
    call('XADD', CONTROL .. 'events', 'MAXLEN', '~', '1000', '*', 'from', from or '', 'to', to,
      'epoch', int(epoch), 'why', args[4], 'last', fields[1] or '', 'at', int(now), 'lead', int(log_lead))
  end
  return call('HINCRBY', cluster, 'marker-n', 1)
end

-- netq_advance
-- Advances the marker between heartbeats, so that an election prefers a server that has the preceding writes.
local function advance_marker()
  return call('HINCRBY', CONTROL .. 'cluster', 'marker-n', 1)
end

-- netq_flushed epoch marker majority|all
-- Records that every write before this marker is on the disks of a majority of the servers, or of all three.
-- The field is "<marker on a majority> <marker on all>". A result from an earlier epoch is ignored, because
-- the same marker may now stand for other writes.
local function record_flush(_, args)
  local fields = call('HMGET', CONTROL .. 'cluster', 'marker-epoch', 'marker-n', 'flushed')
  if fields[1] ~= args[1] or tonumber(args[2]) > tonumber(fields[2]) then return 'STALE' end
  local on_all = args[3] == 'all' and args[2] or match(fields[3] or '0 0', '%d+$')
  call('HSET', CONTROL .. 'cluster', 'flushed', args[2] .. ' ' .. on_all)
  return 'OK'
end

-- netq_cluster id generation servers [alone]
-- Records this store's cluster ID and its ordered, space-separated server list ('' while HA is off). Servers
-- and agents read both from here. `alone` names the server that continues standalone when HA is being
-- disabled: the servers see that immediately, and the agents once it takes effect. Fails with STALE if the
-- generation is older than the stored one.
-- A cluster that is formed again after HA was disabled keeps this store but gets a new ID. Previous IDs are
-- kept, so that an agent that was offline meanwhile still recognizes its cluster.
local MAX_PREVIOUS_IDS = 10
local function previous_ids(fields, id)
  local ids = {}
  for previous in string.gmatch((fields[3] or '') .. ' ' .. (fields[1] or ''), '%S+') do
    if previous ~= id then ids[#ids + 1] = previous end
  end
  return concat(ids, ' ', max(1, #ids - MAX_PREVIOUS_IDS + 1))
end

local function set_cluster(_, args)
  local fields = call('HMGET', CONTROL .. 'cluster', 'id', 'generation', 'former')
  if fields[1] == args[1] and fields[2] and tonumber(args[2]) < tonumber(fields[2]) then
    return redis.error_reply('STALE the cluster configuration was changed concurrently and is now at generation ' .. fields[2])
  end
  call('HSET', CONTROL .. 'cluster', 'id', args[1], 'generation', args[2], 'servers', args[3], 'alone', args[4] or '',
    'format', FORMAT_VERSION, 'former', previous_ids(fields, args[1]))
  announce_scalars()
  return 'OK'
end

-- netq_vouch certificates
-- Publishes the fingerprints of the servers that offer TLS: '<address> <fingerprint> <address> ...'. Agents
-- receive them in the reply to their hello.
local function publish_pins(_, args)
  call('HSET', CONTROL .. 'cluster', 'certificates', args[1])
  return 'OK'
end

register_for_servers('netq_vouch', publish_pins, 'allow-oom')
register_for_servers('netq_marker', master_heartbeat, 'allow-oom')
register_for_servers('netq_advance', advance_marker, 'allow-oom')
register_for_servers('netq_flushed', record_flush, 'allow-oom')
register_for_servers('netq_cluster', set_cluster, 'allow-oom')
