-- Agent sessions and heartbeats. Except for a changed probe assignment or list of monitored addresses, no
-- reply is much larger than its request: bulk reads from the network go through netqd (port 9002).

-- Bounds on an agent's heartbeat interval.
local MIN_HEARTBEAT_MS = 1000
local MAX_HEARTBEAT_MS = 300000
-- Limits on the heartbeat payload: its size, the number of unreadable tables, and the size of each reason.
local MAX_INFO_BYTES = 4096
local MAX_UNREADABLE_TABLES = 40
local MAX_REASON_BYTES = 500
-- Clock skew up to this limit is not corrected. Readers that display agent times use the same limit.
local SKEW_LIMIT_MS = 5000
local SKEW_JITTER_MS = 1000
-- See protocol/core/version.ts.
local MIN_PROTOCOL = @MIN_PROTOCOL@

-- Returns the correction for an agent's timestamps: its skew, if that exceeds the limit. Small jitter does
-- not change it, so a batch resent to another master gets the same time and its samples stay the same points.
-- The correction is applied at ingest. Applied at read time, rows from before a clock was fixed appeared as
-- old as the clock had been wrong (9,831 days, measured).
local function clock_correction(previous, skew)
  local shift = tonumber(previous or 0)
  if abs(skew - shift) < SKEW_JITTER_MS then return shift end
  return abs(skew) > SKEW_LIMIT_MS and skew or 0
end

-- Reads the cluster fields that agent calls need. Callers index the result by position.
local function read_cluster()
  return call('HMGET', CONTROL .. 'cluster', 'servers', 'id', 'fence', 'certificates', 'limits', 'former',
    'marker-n', 'flushed', 'probes')
end

-- Returns an error reply while a restore has fenced the store. A write during that time would be in neither
-- the safety copy nor the restored data.
local function check_fence(cluster)
  return cluster[3]
    and redis.error_reply('RESTORING a backup is being restored; changes are spooled and sent afterward')
end

-- The fifth element is a constant, which keeps the positions of the others. The next three depend on the
-- function. The last is the current marker, followed by those that are on disk (netq_flushed).
local function build_reply(status, last_seq, cluster)
  return { status, int(last_seq), cluster[1] or '', cluster[2] or '', 'push', '', '', '',
    (cluster[7] or '0') .. ' ' .. (cluster[8] or '0 0') }
end

-- Builds the reply to a hello or heartbeat. It includes the certificate pins set by netq_vouch (which an
-- agent trusts only over TLS from a pinned server), the IDs of the clusters that this store belonged to
-- before, and the protocol version (protocol/core/version.ts).
local function build_full_reply(last_seq, cluster)
  local reply = build_reply('OK', last_seq, cluster)
  reply[6] = cluster[4] or ''
  reply[7] = cluster[6] or ''
  reply[8] = '@PROTOCOL@'
  return reply
end

local function is_id(text)
  return text and #text <= 100 and match(text, '^[%x%-]+$')
end

-- Makes `session` the only one that may write for a host. `shift` is the host's previous clock correction.
local function open_session(host, id, session, now, agent_time, shift, cluster)
  local key = agent_key(host)
  local previous = call('HMGET', key, 'complete', 'seen', 'outdated')
  -- A record stored before release 0.4.0 does not say up to when the host's changes are complete.
  if previous[2] and not previous[1] then call('HSET', key, 'complete', previous[2]) end
  call('HSET', key, 'id', id, 'session', session, 'skew', int(now - agent_time),
    'shift', int(clock_correction(shift, now - agent_time)), 'connected', int(now))
  -- A refused agent keeps saying hello, which must not make its rows look current.
  if not previous[3] then call('HSET', key, 'seen', int(now), 'heard', cluster[7] or '') end
end

-- Admits an agent that is not logged in, or returns the error reply.
local function claim_host(host, identity, previous, former_names, cluster, now)
  identity.is_revoked = identity.wants_login and call('HGET', REVOKED, host) == identity.digest
  if identity.replaces and call('HGET', OWNERS, host) == identity.replaces
    and not (identity.wants_login and call('HGET', REVOKED, host) == identity.replaces) then
    call('HSET', OWNERS, host, identity.digest)
  end
  if former_names and not check_ownership(host, identity, previous, call('HGET', OWNERS, host), now)
    and request_rename(host, identity, former_names, now) then
    return redis.error_reply('RENAMING the host is being renamed')
  end
  local is_unaccepted = not (is_accepted(host, identity.digest)
    or not identity.is_revoked and is_valid_token(identity.token)
    or identity.wants_login and is_server_agent(identity.digest))
  local kind = is_unaccepted and 'unaccepted' or 'accepted'
  local error_reply = check_admission(host, identity, previous, now)
    or not previous.id and check_new_host_limits(cluster, now, kind)
  if error_reply then return error_reply end
  admit(host, identity, is_unaccepted)
  if not previous.id then count_new_host(cluster, now, kind) end
  call('SADD', DATA .. 'hosts', host)
end

-- Agents that can log in act on the code. One that is too old for that shows the text.
local function no_login_error()
  return redis.error_reply('NOLOGIN the servers have not granted this agent a login yet')
end

-- Runs a hello. `wants_login`: cts-auth calls it for the agent (login-requests.lua).
local function greet(args, wants_login)
  local host = canonical_host(args[1])
  local id = args[2]
  local session = args[3]
  local agent_time = parse_uint(args[4])
  if not host then return refused_error('invalid hostname') end
  if not is_id(id) then return refused_error('invalid agent ID') end
  if not is_id(session) then return refused_error('invalid session ID') end
  if not agent_time then return refused_error('invalid agent time: expected milliseconds') end
  if not args[5] then return no_login_error() end
  local identity, problem = parse_identity(id, args[5], args[6], args[7], args[9], args[10])
  if not identity then return refused_error(problem) end
  identity.wants_login = wants_login
  local key = agent_key(host)
  local former_names = args[8] ~= '' and args[8]
  if not redis.acl_check_cmd('HSET', key, '', '') then return no_login_error() end
  local cluster = read_cluster()
  local fence_error = check_fence(cluster)
  if fence_error then return fence_error end
  local now = now_ms()
  local fields = call('HMGET', key, 'id', 'mark', 'seen', 'shift', 'heartbeat')
  if redis.acl_check_cmd('HSET', OWNERS, '', '') then
    local previous = { id = fields[1], seen = fields[3], heartbeat = fields[5] }
    local error_reply = claim_host(host, identity, previous, former_names, cluster, now)
    if error_reply then return error_reply end
  elseif former_names or not fields[1] or call('HGET', OWNERS, host) ~= identity.digest
    or has_unchecked_token(host, identity.token) then
    return no_login_error()
  end
  open_session(host, id, session, now, agent_time, fields[4], cluster)
  return build_full_reply(tonumber(fields[2] or 0), cluster)
end

local function foreign_error(host)
  return redis.error_reply('FOREIGN another agent or connection is now writing for ' .. host)
end

-- Validates the map of unreadable tables: {<table>: {"since": ms, "read": ms or absent, "why": text}}.
local function is_valid_unreadable_map(value)
  if type(value) ~= 'table' then return false end
  local n = 0
  for name, entry in pairs(value) do
    n = n + 1
    if n > MAX_UNREADABLE_TABLES or type(name) ~= 'string' or #name > 40 or not match(name, '^[a-z][a-z0-9%-]*$')
      or type(entry) ~= 'table' or type(entry.since) ~= 'number' or type(entry.why) ~= 'string'
      or #entry.why > MAX_REASON_BYTES
      or (entry.read ~= nil and type(entry.read) ~= 'number') then
      return false
    end
  end
  return true
end

-- Parses the heartbeat payload, or returns nil. Unknown fields from newer agents are allowed.
local function parse_agent_info(text)
  if not text or #text > MAX_INFO_BYTES or byte(text) ~= 123 or not is_json(text) then return nil end
  local info = decode(text)
  if info.unreadable ~= nil and not is_valid_unreadable_map(info.unreadable) then return nil end
  return info
end

-- Returns the agent's heartbeat interval, clamped because it determines when the agent turns Rotten.
local function heartbeat_interval(info)
  local value = info.heartbeatMs
  return floor(min(MAX_HEARTBEAT_MS, max(MIN_HEARTBEAT_MS, type(value) == 'number' and value or DEFAULT_HEARTBEAT_MS)))
end

-- Ends the session of an agent that is too old, and records that. Agents of every release log a FOREIGN error
-- verbatim, keep their spool and retry after 10 s. After REFUSED, they would go on to send batches.
local function refuse_outdated_agent(key, info_text, now)
  call('HSET', key, 'info', info_text, 'outdated', int(now))
  call('HDEL', key, 'session')
  return redis.error_reply('FOREIGN this agent is too old for the servers, which need netq @MIN_RELEASE@ or later. '
    .. 'Upgrade netq on this node. Its changes stay in the spool until then')
end

-- Returns a host's probe assignment (protocol/agent/probe-assignment.ts), or '' if it has this version.
local function read_probe_assignment(host, version, cluster, is_unaccepted)
  local is_off = cluster[9] ~= 'on' or call('HGET', CONTROL .. 'cluster', 'drill')
  local text = is_off and 'off' or not is_unaccepted and call('HGET', CONTROL .. 'probes', host) or 'none []'
  return match(text, '^%S+') == version and '' or text
end

-- Returns the monitored addresses (protocol/agent/monitored-addresses.ts), or '' for this version.
local function read_monitored_addresses(version, is_unaccepted)
  local fields = call('HMGET', CONTROL .. 'cluster', 'passive-loss', 'addresses-version')
  local current = fields[1] == 'off' and 'off' or not is_unaccepted and fields[2] or 'none'
  if current == version then return '' end
  if current ~= fields[2] then return current end
  return current .. ' ' .. call('HGET', CONTROL .. 'cluster', 'addresses')
end

-- netq_beat host session agent-time info [probe-version address [addresses-version]]
-- Records a heartbeat, which is neither numbered nor logged. `info` is the agent's status as JSON
-- (AgentReportedInfo in protocol/read-model.ts). Returns the same reply as netq_hello. An agent
-- that can probe adds the version of its assignment and the address that it connects from, and gets its
-- assignment as a tenth element. An eleventh turns its socket summary on. The twelfth is the monitored
-- addresses, for an agent that has sent their version. An unaccepted host gets no address in either.
-- The thirteenth lists the tables that the host has given up, if any.
-- A hello has no protocol version, so it is compared here: every agent sends a heartbeat before any batch.
-- Errors: FOREIGN if another session writes for the host, or the agent is too old.
local function agent_heartbeat(_, args)
  local host = canonical_host(args[1])
  local session = args[2]
  local agent_time = parse_uint(args[3])
  local info = parse_agent_info(args[4])
  if not host then return refused_error('invalid hostname') end
  if not agent_time or not info then return refused_error('malformed heartbeat') end
  local key = agent_key(host)
  local fields = call('HMGET', key, 'session', 'mark', 'shift', 'address', 'seen', 'connected', 'outdated',
    'given-up')
  if fields[1] ~= session then return foreign_error(host) end
  local now = now_ms()
  local cluster = read_cluster()
  local protocol = type(info.protocol) == 'number' and info.protocol or 0
  if protocol < MIN_PROTOCOL then return refuse_outdated_agent(key, args[4], now) end
  if fields[7] then call('HDEL', key, 'outdated') end
  call('HSET', key, 'seen', int(now), 'heard', cluster[7] or '', 'skew', int(now - agent_time),
    'shift', int(clock_correction(fields[3], now - agent_time)), 'info', args[4],
    'heartbeat', int(heartbeat_interval(info)))
  -- The first heartbeat of a session proves nothing: it precedes the report of a gap.
  local is_first = fields[7] or fields[5] == fields[6]
  if info.unacknowledgedBatches == 0 and not is_first then call('HSET', key, 'complete', int(now)) end
  local reply = build_full_reply(tonumber(fields[2] or 0), cluster)
  local is_unaccepted = args[6] and call('HGET', UNACCEPTED, host)
  if args[6] then
    if fields[4] ~= args[6] then call('HSET', key, 'address', sub(args[6], 1, 45)) end
    reply[10] = read_probe_assignment(host, args[5], cluster, is_unaccepted)
    if call('HGET', CONTROL .. 'cluster', 'flow-learning') == 'on' then reply[11] = 'sockets' end
  end
  if args[7] then
    reply[11] = reply[11] or ''
    reply[12] = read_monitored_addresses(args[7], is_unaccepted)
  end
  if not fields[8] then return reply end
  local writer = { host = host, quotas = get_quotas(cluster, host), usage = load_usage(host, now) }
  load_given_up(writer, fields[8])
  return add_given_up_reply(reply, writer)
end

-- netq_vouched
-- Returns the same reply as netq_beat, and also works on a replica. Agents call it on pinned servers when
-- another server presents an unknown certificate. The sequence number is replaced by the master's heartbeat
-- count, so that the agent can tell which of two replies is newer.
local function read_pins()
  return build_full_reply(tonumber(call('HGET', CONTROL .. 'cluster', 'marker-n') or 0), read_cluster())
end

register('netq_vouched', read_pins, 'no-writes')
register('netq_beat', agent_heartbeat, 'allow-oom')
