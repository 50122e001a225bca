-- For cts-auth: the marks of the master, and which cluster this store belongs to.

-- How the keys are laid out (server/backup/inspect.ts reckons with it): what has another number is not
-- understood here.
local FORMAT = '@FORMAT@'
-- So many entries of a stream go at once: Redis' own limit, 10,000, is less than a few hosts can write in a
-- second, and to free a million holds it up for so long that a Sentinel acts.
local MAX_FORGOTTEN = 200000

-- netq_marker epoch keep-from keep-stats-from why [ip role]...        (cts-auth of the master, every second)
-- Proves that the master can be written to, and orders the servers' copies: (epoch, n) grows with every call.
-- keep-from, keep-stats-from: entries of the log and of the statistics older than this time (ms) are
-- forgotten. Roles that changed get a new "since"; a new master is written down with the reason `why`, and so
-- is the same one again where the servers elected it after all had stopped (in an epoch of its own). Returns
-- the new n.
local ELECTED = 'election after a full stop'
local function marker(_, args)
  local cluster = CONTROL .. 'cluster'
  local now = now_ms()
  local known = call('HMGET', cluster, 'marker-time', 'marker-epoch', 'writable-since')
  -- Five missed marks are an interruption: agents may have been unable to write, so silence is counted from
  -- here.
  if not known[1] or not known[3] or now - known[1] > 5000 then
    call('HSET', cluster, 'writable-since', int(now))
  end
  local epoch = max(whole(args[1]) or 0, tonumber(known[2] or 0))
  call('HSET', cluster, 'marker-epoch', int(epoch), 'marker-time', int(now))
  -- The newest entry that may be forgotten: who was not told of it will not be.
  local oldest = call('XREVRANGE', DATA .. 'log', int(max(0, args[2] - 1)), '-', 'COUNT', 1)[1]
  if oldest then call('HSET', cluster, 'log-lost', oldest[1]) end
  call('XTRIM', DATA .. 'log', 'MINID', '~', args[2], 'LIMIT', MAX_FORGOTTEN)
  call('XTRIM', DATA .. 'stats', 'MINID', '~', args[3], 'LIMIT', MAX_FORGOTTEN)
  local roles = CONTROL .. 'roles'
  local present, from, to, changed = {}, nil, nil, false
  for i = 5, #args, 2 do
    local ip, role = args[i], args[i + 1]
    present[ip] = true
    local old = call('HGET', roles, ip)
    local was = old and match(old, '^(%S+)')
    if was ~= role then
      call('HSET', roles, ip, role .. ' ' .. int(now))
      changed = true
    end
    if was == 'master' and role ~= 'master' then from = ip end
    if was ~= 'master' and role == 'master' then to = ip end
    if was == 'master' and role == 'master' and args[4] == ELECTED and epoch > tonumber(known[2] or 0) then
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
      'epoch', int(epoch), 'why', args[4], 'last', known[1] or '')
  end
  return call('HINCRBY', cluster, 'marker-n', 1)
end

-- netq_cluster id generation servers [alone]                (cts-auth of the master) Writes down which
-- cluster this store belongs to and the order of its servers, space separated ('' while HA is off); the
-- servers and the agents learn it here. With `alone`, that server is to go on as the only one, HA being
-- turned off; the servers learn that at once, the agents when it does. A generation that is older than the
-- known one is refused (STALE).
--
-- A cluster that is formed again, after HA was turned off, goes on with this store, and has another id. So
-- the ids before are kept: an agent that was not there in between belongs here.
local MAX_FORMER = 10
local function former_ids(known, id)
  local ids = {}
  for one in string.gmatch((known[3] or '') .. ' ' .. (known[1] or ''), '%S+') do
    if one ~= id then ids[#ids + 1] = one end
  end
  return concat(ids, ' ', max(1, #ids - MAX_FORMER + 1))
end

local function cluster(_, args)
  local known = call('HMGET', CONTROL .. 'cluster', 'id', 'generation', 'former')
  if known[1] == args[1] and known[2] and tonumber(args[2]) < tonumber(known[2]) then
    return redis.error_reply('STALE the configuration has been changed meanwhile, to generation ' .. known[2])
  end
  call('HSET', CONTROL .. 'cluster', 'id', args[1], 'generation', args[2], 'servers', args[3], 'alone', args[4] or '',
    'format', FORMAT, 'former', former_ids(known, args[1]))
  return 'OK'
end

-- netq_vouch certificates                    (cts-auth of the master) The servers that offer TLS and their
-- fingerprints: '<address> <fingerprint> <address> <fingerprint> ...'. The agents are told so with their
-- hello.
local function vouch(_, args)
  call('HSET', CONTROL .. 'cluster', 'certificates', args[1])
  return 'OK'
end

-- netq_clear_text refused|allowed            (cts-auth of the master) Whether the servers and the agents
-- speak over TLS only.
local function clear_text(_, args)
  call('HSET', CONTROL .. 'cluster', 'clear-text', args[1])
  return 'OK'
end

register_for_servers('netq_clear_text', clear_text, 'allow-oom')
register_for_servers('netq_vouch', vouch, 'allow-oom')
register_for_servers('netq_marker', marker, 'allow-oom')
register_for_servers('netq_cluster', cluster, 'allow-oom')
