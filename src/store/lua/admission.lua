-- Hostname ownership and acceptance. A name belongs to the agent whose secret matches the stored SHA-1. See
-- src/store/lua/README.md.

-- Assumed until an agent has reported its heartbeat interval.
local DEFAULT_HEARTBEAT_MS = 30000
-- An agent counts as dead only after it has missed three heartbeats and been silent for at least this long
-- (protocol/core/heartbeat-timing.ts).
local MIN_SILENCE_MS = 90000
-- Limits on the list of agents pending approval, which has one entry per hostname. An entry that has not
-- retried for a minute can be evicted, and it expires after ten (settings/enrollment/schema.ts). Agents
-- retry every 10 s; an entry is rewritten at most every 5 s, so that a flood of hellos is not a flood of
-- writes. The list is swept at most every 10 s, which takes 1.2 ms for 1,000 entries (a hello takes 17 us,
-- even a rejected one).
local MAX_PENDING = 1000
local EVICTABLE_MS = 60000
local EXPIRY_MS = 600000
local REFRESH_MS = 5000
local SWEEP_INTERVAL_MS = 10000
local PENDING = DATA .. 'asking'
local PENDING_COUNT = DATA .. 'asking-n'
local OWNERS = DATA .. 'owners'
local UNACCEPTED = DATA .. 'unaccepted'
-- The owner of a polled device's hostname (protocol/poller/poll-status.ts). No digest starts with it.
local POLLED_OWNER = 'polled'

-- Returns the silence in ms after which an agent counts as dead (protocol/core/heartbeat-timing.ts).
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
  if not address or #address > 45 or not match(address, '^[%x%.:]+$') then address = '-' end
  return { id = id, digest = redis.sha1hex(next_secret or secret), address = address,
    token = token ~= '' and token, verifiers = verifiers, replaces = next_secret and redis.sha1hex(secret) }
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
  local hosts = call('HKEYS', PENDING)
  local expired = {}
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
  local entry = read_pending(host)
  local since = now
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

-- True if an agent has the hostname, or is approved for it. A host from store format 1 may have no owner.
local function is_agent_name(host)
  local owner = call('HGET', OWNERS, host)
  if owner then return owner ~= POLLED_OWNER end
  return call('SISMEMBER', DATA .. 'hosts', host) == 1
end

local function read_enrollment_mode()
  return call('HGET', CONTROL .. 'cluster', 'enrollment') or 'open'
end

-- In the mode `approve`, no token is valid.
local function is_valid_token(token)
  local record = token and read_enrollment_mode() ~= 'approve'
    and call('HGET', CONTROL .. 'enrollment-tokens', redis.sha1hex(token))
  return record and now_ms() < (decode(record)['until'] or math.huge)
end

-- Identifies the check of a token. The mark of an unaccepted host holds the last one that failed, because a
-- logged-in agent may not read the tokens, and must ask for a login again only if that can accept it.
local function identify_token_check(token)
  return token and redis.sha1hex(read_enrollment_mode() .. ' ' .. token) or '-'
end

local function has_unchecked_token(host, token)
  local checked = token and call('HGET', UNACCEPTED, host)
  return checked and checked ~= identify_token_check(token)
end

-- An owner that is shorter than a digest is an operator's approval in advance.
local function is_owner(owner, digest)
  return owner and sub(digest, 1, #owner) == owner
end

-- True if the secret with this digest has the hostname as an accepted host, or is approved for it.
local function is_accepted(host, digest)
  local owner = call('HGET', OWNERS, host)
  return is_owner(owner, digest) and (#owner < 40 or not call('HGET', UNACCEPTED, host))
end

-- True if the secret is that of a server's own agent. A server can read the whole store anyway.
local function is_server_agent(digest)
  for _, record in ipairs(call('HVALS', CONTROL .. 'server-agents')) do
    if match(record, '^%S+ (%x+)') == digest then return true end
  end
end

-- Returns the reason why a new host may not enroll, or nil if it may.
local function check_enrollment(host, token)
  local mode = read_enrollment_mode()
  if mode == 'open' or is_valid_token(token) then return nil end
  if mode == 'token' then
    return host .. ' is a new host and needs a valid enrollment token: netq config add server <servers> token <token>'
  end
  return host .. ' is a new host and needs approval by an operator'
end

-- The names of machines that nobody has named yet (base/text/net/hostname.ts).
local function is_default_hostname(host)
  return find(' @DEFAULT_HOSTNAMES@ ', ' ' .. host .. ' ', 1, true)
end

-- Returns the reason why an agent may not use a hostname, or nil if it may.
-- previous: the agent that last wrote for this host, if any (id, seen, heartbeat).
local function check_ownership(host, identity, previous, owner, now)
  local has_name = is_owner(owner, identity.digest)
  local is_approved = has_name and #owner < 40
  -- While any host may report, so may a decommissioned one that returns. It stays unaccepted.
  local may_return = identity.is_revoked and read_enrollment_mode() == 'open'
    and (not owner or call('HGET', UNACCEPTED, host))
  if owner == REVOKED_OWNER or identity.is_revoked and not is_approved and not may_return then
    return 'access was revoked for ' .. host
  elseif has_name then
    return nil
  elseif not owner and (not previous.id or previous.id == identity.id) then
    -- Every copy of the store has the ID of a host without an owner, so the enrollment mode applies to it
    -- too.
    return check_enrollment(host, identity.token)
  elseif not is_default_hostname(host) or not call('HGET', UNACCEPTED, host) or owner and #owner < 40 then
    return host .. ' belongs to another agent'
  elseif previous.seen and abs(now - previous.seen) < silence_threshold(previous.heartbeat) then
    return 'another agent uses the hostname ' .. host .. ' and was last seen '
      .. floor((now - previous.seen) / 1000) .. ' s ago'
  end
  return check_enrollment(host, identity.token)
end

-- Returns the error reply and records the agent as pending, or returns nil if it may use the hostname.
local function check_admission(host, identity, previous, now)
  local owner = call('HGET', OWNERS, host)
  if owner == POLLED_OWNER then
    return redis.error_reply('NAMEINUSE ' .. host .. ' is a polled device. To use this agent instead, run on a '
      .. 'telemetry server: netq del device ' .. host)
  end
  local reason = check_ownership(host, identity, previous, owner, now)
  if not reason then return nil end
  record_pending(host, identity, now)
  return redis.error_reply('NOTADMITTED ' .. reason
    .. '. To accept this agent, run on a telemetry server: netq accept agent ' .. host)
end

-- Grants a hostname.
local function admit(host, identity, is_unaccepted)
  if is_unaccepted then call('HSET', UNACCEPTED, host, identify_token_check(identity.token))
  else call('HDEL', UNACCEPTED, host) end
  if call('HGET', OWNERS, host) ~= identity.digest then call('HSET', OWNERS, host, identity.digest) end
  set_login(host, identity.verifiers and identity.digest .. ' ' .. identity.verifiers)
  if identity.is_revoked and not is_unaccepted then call('HDEL', REVOKED, host) end
  local entry = read_pending(host)
  if entry and entry.id == identity.id and entry.digest == identity.digest then remove_pending(host) end
end

-- Accepts the hosts that the secret with this digest owns.
local function accept_secret(digest)
  for _, host in ipairs(call('HKEYS', UNACCEPTED)) do
    if call('HGET', OWNERS, host) == digest then call('HDEL', UNACCEPTED, host) end
  end
end

local RENAMES = DATA .. 'renames'
-- An agent whose rename is not granted within this time is a clone, and continues as a new host.
local RENAME_WAIT_MS = 20000
local MAX_FORMER_NAMES_BYTES = 1024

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
