-- For the agents: who writes for a host, and that it lives. No answer is longer than what was asked by much:
-- what the network reads, netqd answers (9002).

-- How often an agent may say that it lives.
local SHORTEST_MS, LONGEST_MS = 1000, 300000
-- What an agent says of itself: bytes, the tables that it cannot read, and bytes of a reason.
local MAX_INFO, MAX_UNREADABLE, MAX_WHY = 4096, 40, 500
-- An agent's clock is taken to be right up to this difference, as by those who show its times.
local SKEW_LIMIT_MS = 5000
local SKEW_NOISE_MS = 1000

-- By how much the times of an agent's batches are moved: by its skew, if that is beyond the limit. It stays
-- as it is while the skew only wavers, so that a batch which is sent once more, to another master, gets the
-- same time again and its samples are the same points. It is the skew of when the batch was taken: by that of
-- a later look, rows of before a clock was set right would be as old as it was wrong (9,831 days, measured).
local function shift_for(known, skew)
  local shift = tonumber(known or 0)
  if abs(skew - shift) < SKEW_NOISE_MS then return shift end
  return abs(skew) > SKEW_LIMIT_MS and skew or 0
end

-- What an agent is told of the cluster, whether it is fenced, the limits, and how many marks the master made.
local function cluster_now()
  return call('HMGET', CONTROL .. 'cluster', 'servers', 'id', 'fence', 'certificates', 'limits', 'former',
    'marker-n')
end

-- While what is stored is put aside for a backup to take its place, nothing of an agent is taken: it would be
-- in neither.
local function fenced(cluster)
  return cluster[3]
    and redis.error_reply('RESTORING a backup is being restored; what changes is kept, and sent after')
end

-- The last element tells protocol 2 agents that this master has netq_push.
local function answer(status, mark, cluster)
  return { status, int(mark), cluster[1] or '', cluster[2] or '', 'push' }
end

-- The same for an agent that says hello or lives, with what netq_vouch was given: what it learns so over TLS,
-- from a server that it knows, it believes. Then follow the IDs of the clusters that this store belonged to
-- before, and the protocol version (model/protocol/version.ts).
local function answer_vouched(mark, cluster)
  local all = answer('OK', mark, cluster)
  all[6] = cluster[4] or ''
  all[7] = cluster[6] or ''
  all[8] = '@PROTOCOL@'
  return all
end

-- netq_hello host id session agent-time [secret [address [token]]] Makes the agent `id` the one that writes
-- for its host name, if it may (admission.lua), and `session` the only connection that may do so: what an
-- earlier connection still has on the way is refused from here on, so that the answered mark is the last
-- word. address: where the agent says that it is. Returns {OK, mark, servers, cluster id}; NAMEINUSE, or
-- NOTADMITTED where it has a secret, if it may not have the name; LIMITED what limit ms: a host that is not
-- known has to come later.
local function hello(_, args)
  local host, id, session, atime = host_in(args[1]), args[2], args[3], whole(args[4])
  if not host then return refuse('the host name is not one') end
  if not id or #id > 100 or not match(id, '^[%x%-]+$') then return refuse('the agent id is not one') end
  if not session or #session > 100 or not match(session, '^[%x%-]+$') then return refuse('the session is not one') end
  if not atime then return refuse('the agent time is not a number of milliseconds') end
  local asker, problem = asker_in(id, args[5], args[6], args[7])
  if not asker then return refuse(problem) end
  local cluster = cluster_now()
  local closed = fenced(cluster)
  if closed then return closed end
  local key = agent_key(host)
  local now = now_ms()
  local known = call('HMGET', key, 'id', 'mark', 'seen', 'shift', 'heartbeat')
  local late = not known[1] and has_to_come_later(cluster, now)
  if late then return late end
  local refused = admit(host, asker, { id = known[1], seen = known[3], heartbeat = known[5] }, now)
  if refused then return refused end
  if not known[1] then count_host(cluster, now) end
  call('SADD', DATA .. 'hosts', host)
  call('HSET', key, 'id', id, 'session', session, 'seen', int(now), 'skew', int(now - atime),
    'shift', int(shift_for(known[4], now - atime)), 'connected', int(now), 'heard', cluster[7] or '')
  return answer_vouched(tonumber(known[2] or 0), cluster)
end

local function foreign(host)
  return redis.error_reply('FOREIGN another agent or connection writes for ' .. host .. ' now')
end

-- Whether it says well which tables an agent cannot read: {<table>: {"since": ms, "read": ms or absent,
-- "why": text}}.
local function is_unreadable(said)
  if type(said) ~= 'table' then return false end
  local n = 0
  for name, one in pairs(said) do
    n = n + 1
    if n > MAX_UNREADABLE or type(name) ~= 'string' or #name > 40 or not match(name, '^[a-z][a-z0-9%-]*$')
      or type(one) ~= 'table' or type(one.since) ~= 'number' or type(one.why) ~= 'string' or #one.why > MAX_WHY
      or (one.read ~= nil and type(one.read) ~= 'number') then
      return false
    end
  end
  return true
end

-- What an agent says of itself, as a table; or nil. What a newer agent says besides is kept.
local function info_in(text)
  if not text or #text > MAX_INFO or byte(text) ~= 123 or not is_json(text) then return nil end
  local info = decode(text)
  if info.unreadable ~= nil and not is_unreadable(info.unreadable) then return nil end
  return info
end

-- How often the agent says that it lives, within bounds: whoever is silent is called rotten by this.
local function heartbeat_of(info)
  local said = info.heartbeatMs
  return floor(min(LONGEST_MS, max(SHORTEST_MS, type(said) == 'number' and said or HEARTBEAT_MS)))
end

-- netq_beat host session agent-time info
-- "I live": not numbered, not logged. info: JSON, what the agent says of itself (model/queries/store-reader.ts, AgentInfo).
-- Returns {OK, mark, servers, cluster id}.
local function beat(_, args)
  local host, session, atime, info = host_in(args[1]), args[2], whole(args[3]), info_in(args[4])
  if not host then return refuse('the host name is not one') end
  if not atime or not info then return refuse('the heartbeat is not well formed') end
  local key = agent_key(host)
  local known = call('HMGET', key, 'session', 'mark', 'shift')
  if known[1] ~= session then return foreign(host) end
  local now, cluster = now_ms(), cluster_now()
  call('HSET', key, 'seen', int(now), 'heard', cluster[7] or '', 'skew', int(now - atime),
    'shift', int(shift_for(known[3], now - atime)), 'info', args[4], 'heartbeat', int(heartbeat_of(info)))
  return answer_vouched(tonumber(known[2] or 0), cluster)
end

-- netq_vouched                    The same as netq_beat answers, also of a replica: agents ask the servers
-- that they know, while another shows a certificate that they do not know. In the place of a batch's mark is
-- that of the master: of two copies the one with the higher is newer.
local function tell_vouched()
  return answer_vouched(tonumber(call('HGET', CONTROL .. 'cluster', 'marker-n') or 0), cluster_now())
end

register('netq_vouched', tell_vouched, 'no-writes')
register('netq_hello', hello, 'allow-oom')
register('netq_beat', beat, 'allow-oom')
