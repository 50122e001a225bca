-- Hostname ownership. A name belongs to the agent whose secret matches the stored SHA-1. See
-- src/store/lua/README.md.

-- Assumed until an agent has reported its heartbeat interval.
local DEFAULT_HEARTBEAT_MS = 30000
-- An agent without a secret can take over a hostname only after its holder has missed three heartbeats and
-- been silent for at least this long (base/protocol/heartbeat-timing.ts).
local MIN_SILENCE_MS = 90000
-- Limits on the list of agents pending approval, which has one entry per hostname. An entry that has not
-- retried for a minute can be evicted, and it expires after ten (settings/enrollment/schema.ts). Agents
-- retry every 10 s; an entry is rewritten at most every 5 s, so that a flood of hellos is not a flood of
-- writes. The list is swept at most every 10 s, which takes 1.2 ms for 1,000 entries (a hello takes 17 us,
-- even a rejected one).
local MAX_PENDING, EVICTABLE_MS, EXPIRY_MS, REFRESH_MS, SWEEP_INTERVAL_MS = 1000, 60000, 600000, 5000, 10000
local PENDING, PENDING_COUNT, OWNERS = DATA .. 'asking', DATA .. 'asking-n', DATA .. 'owners'
-- The owner of a polled device's hostname (poller/definitions/poll-status.ts). No digest starts with it.
local POLLED_OWNER = 'polled'

-- Returns the silence in ms after which an agent counts as dead (base/protocol/heartbeat-timing.ts).
local function silence_threshold(heartbeat)
  return max(MIN_SILENCE_MS, 3 * (heartbeat or DEFAULT_HEARTBEAT_MS))
end

-- Validates the identity in a hello. Returns it, or nil and the problem. Redis functions have no SHA-256, but
-- a SHA-1 preimage of a random 256-bit secret is equally infeasible.
local function parse_identity(id, secret, address, token, verifiers, next_secret)
  for _, text in pairs({ secret, next_secret }) do
    if #text < 32 or #text > 128 or not match(text, '^[%w_%-]+$') then return nil, 'invalid agent secret' end
  end
  if verifiers == '' then verifiers = nil end
  if verifiers and (#verifiers ~= 129 or not match(verifiers, '^[0-9a-f]+ [0-9a-f]+$')) then
    return nil, 'invalid login'
  end
  local digest = secret and redis.sha1hex(next_secret or secret)
  if not address or #address > 45 or not match(address, '^[%x%.:]+$') then address = '-' end
  return { id = id, digest = digest or '-', address = address, token = token, verifiers = verifiers,
    replaces = next_secret and redis.sha1hex(secret) }
end

-- Reads a host's pending entry: the first and latest attempt, the agent ID and the digest.
local function read_pending(host)
  local text = call('HGET', PENDING, host)
  if not text then return nil end
  local since, last_attempt, id, digest = match(text, '^(%d+) (%d+) (%S+) (%S+)')
  return { since = tonumber(since), last_attempt = tonumber(last_attempt), id = id, digest = digest }
end

local function remove_pending(host)
  if call('HDEL', PENDING, host) == 1 then
    call('HSET', PENDING_COUNT, 'n', int(max(0, tonumber(call('HGET', PENDING_COUNT, 'n') or 0) - 1)))
  end
end

-- Returns the number of pending agents, removing expired entries if a sweep is due.
local function count_pending(now)
  local fields = call('HMGET', PENDING_COUNT, 'n', 'swept')
  if fields[2] and abs(now - fields[2]) < SWEEP_INTERVAL_MS then return tonumber(fields[1]) end
  local hosts, expired = call('HKEYS', PENDING), {}
  local max_age = #hosts >= MAX_PENDING and EVICTABLE_MS or EXPIRY_MS
  if #hosts > 0 then
    for i, text in ipairs(call('HMGET', PENDING, unpack(hosts))) do
      if abs(now - match(text, '^%d+ (%d+)')) >= max_age then expired[#expired + 1] = hosts[i] end
    end
  end
  if #expired > 0 then call('HDEL', PENDING, unpack(expired)) end
  call('HSET', PENDING_COUNT, 'n', int(#hosts - #expired), 'swept', int(now))
  return #hosts - #expired
end

-- Records that an agent is requesting a hostname. The first requester keeps the entry for as long as it
-- retries, so that the entry an operator has reviewed cannot be swapped for another.
local function record_pending(host, identity, now)
  local entry, since = read_pending(host), now
  if entry and entry.id == identity.id and entry.digest == identity.digest then
    if abs(now - entry.last_attempt) < REFRESH_MS then return end
    since = entry.since
  elseif entry then
    if abs(now - entry.last_attempt) < EVICTABLE_MS then return end
  else
    local n = count_pending(now)
    if n >= MAX_PENDING then return end
    call('HSET', PENDING_COUNT, 'n', int(n + 1))
  end
  call('HSET', PENDING, host, concat({ int(since), int(now), identity.id, identity.digest, identity.address }, ' '))
end

-- True if an agent has the hostname, or is approved for it. A host whose agent has no secret has no owner.
local function is_agent_name(host)
  local owner = call('HGET', OWNERS, host)
  if owner then return owner ~= POLLED_OWNER end
  return call('SISMEMBER', DATA .. 'hosts', host) == 1
end

-- Returns the reason why a new host may not enroll, or nil if it may.
local function check_enrollment(host, token)
  local mode = call('HGET', CONTROL .. 'cluster', 'enrollment')
  if not mode or mode == 'open' then return nil end
  if mode == 'token' then
    local record = token and token ~= '' and call('HGET', CONTROL .. 'enrollment-tokens', redis.sha1hex(token))
    if record and now_ms() < (decode(record)['until'] or math.huge) then return nil end
    return host .. ' is a new host and needs a valid enrollment token: netq config add server <servers> token <token>'
  end
  return host .. ' is a new host and needs approval by an operator'
end

-- Returns the reason why an agent may not use a hostname, or nil if it may.
local function check_ownership(host, identity, previous, owner, now)
  local is_owner = owner and sub(identity.digest, 1, #owner) == owner
  -- An owner that is shorter than a digest is an operator's approval in advance.
  if owner == REVOKED_OWNER or identity.is_revoked and not (is_owner and #owner < 40) then
    return 'access was revoked for ' .. host
  elseif owner then
    if is_owner then return nil end
    return host .. ' belongs to another agent'
  elseif not previous.id then
    return check_enrollment(host, identity.token)
  elseif previous.id == identity.id then
    -- Every copy of the store has the ID, so it does not earn a login.
    return identity.wants_login and check_enrollment(host, identity.token) or nil
  elseif identity.digest ~= '-' then
    return host .. ' belongs to another agent'
  elseif previous.seen and abs(now - previous.seen) < silence_threshold(previous.heartbeat) then
    return 'another agent uses the hostname ' .. host .. ' and was last seen '
      .. floor((now - previous.seen) / 1000) .. ' s ago'
  end
  -- Whoever takes over a silent name becomes an enrolled host, and may then read.
  return check_enrollment(host, identity.token)
end

-- Grants a hostname and returns nil, or records the agent as pending and returns the error reply. The first
-- secret presented by the name's current holder becomes the owner's. An agent with a default hostname
-- has no secret, and gets NAMEINUSE.
-- previous: the agent that last wrote for this host, if any (id, seen, heartbeat).
local function admit(host, identity, previous, now)
  local owner = call('HGET', OWNERS, host)
  if owner == POLLED_OWNER then
    return redis.error_reply('NAMEINUSE ' .. host .. ' is a polled device. To use this agent instead, run on a '
      .. 'telemetry server: netq del device ' .. host)
  end
  local reason = check_ownership(host, identity, previous, owner, now)
  if reason then
    record_pending(host, identity, now)
    local code = identity.digest == '-' and 'NAMEINUSE ' or 'NOTADMITTED '
    local hint = '. To accept this agent, run on a telemetry server: netq accept agent ' .. host
    return redis.error_reply(code .. reason .. hint)
  end
  if identity.digest ~= '-' and owner ~= identity.digest then call('HSET', OWNERS, host, identity.digest) end
  set_login(host, identity.verifiers and identity.digest .. ' ' .. identity.verifiers)
  if identity.is_revoked then call('HDEL', REVOKED, host) end
  local entry = read_pending(host)
  if entry and entry.id == identity.id and entry.digest == identity.digest then remove_pending(host) end
end

-- An agent whose rename is not granted within this time is a clone, and continues as a new host.
local RENAMES, RENAME_WAIT_MS, MAX_FORMER_NAMES_BYTES = DATA .. 'renames', 20000, 1024

-- Asks cts-auth to rename the first of `former_names` that this agent holds (rename.lua). Returns true while
-- the agent should wait for that. There is one request per host, so they need no limit.
local function request_rename(host, identity, former_names, now)
  local next_name = string.gmatch(sub(former_names, 1, MAX_FORMER_NAMES_BYTES), '%S+')
  for _ = 1, 4 do
    local former = canonical_host(next_name())
    local owner = former and former ~= host and call('HGET', agent_key(former), 'id') == identity.id
      and (call('HGET', OWNERS, former) or identity.digest)
    -- A rotation of the secret follows the rename.
    if owner and (owner == identity.digest or owner == identity.replaces) then
      local since = match(call('HGET', RENAMES, former) or '', '^%S+ (%d+)') or int(now)
      if abs(now - since) >= RENAME_WAIT_MS then return false end
      call('HSET', RENAMES, former, concat({ host, since, int(now), owner }, ' '))
      return true
    end
  end
end
