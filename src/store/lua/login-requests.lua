do
-- Grants logins.
--
-- An agent without a login may touch no key. So its hello waits in the library's memory until cts-auth runs
-- it with its own rights, and a repeated hello gets the result. The agent needs no other port, and its secret
-- reaches neither a disk nor a replica. A restart or a failover only makes it ask again.

-- Requests beyond the limit are dropped, and repeated by their agents.
local MAX_REQUESTS, MAX_REQUEST_BYTES = 500, 4096
-- An older request is from before a failover. Its agent may have a newer session.
local REQUEST_TTL_MS = 2000
-- Results are kept in two generations, each up to this size and age.
local MAX_RESULTS, RESULT_TTL_MS = 2000, 15000

local requests, request_count = {}, 0
local results, result_count, results_since, older_results = {}, 0, 0, {}

-- Identifies what a hello asks for, without its session, time and address. Returns nil if it is too large.
local function identify_request(args)
  local text = concat({ args[1], args[2], args[5] or '', args[7] or '', args[8] or '', args[9] or '',
    args[10] or '' }, '\n')
  return #args <= 10 and #text + #(args[6] or '') <= MAX_REQUEST_BYTES and redis.sha1hex(text) or nil
end

local function take_result(id)
  local result = results[id] or older_results[id]
  results[id], older_results[id] = nil, nil
  return result
end

local function needs_login(reply)
  return reply.err and sub(reply.err, 1, 8) == 'NOLOGIN '
end

-- netq_hello host id session agent-time secret [address [token [former-names [verifiers [next-secret]]]]]
-- Makes agent `id` the writer for its hostname, if permitted (admission.lua), and `session` its only valid
-- session. Writes still in flight on earlier connections are rejected from now on, so the returned sequence
-- number is final. `address` is self-reported by the agent. `verifiers` become its login (logins.lua), and
-- `next-secret` replaces its secret.
-- Returns {OK, last applied sequence number, servers, cluster ID, ...}.
-- Errors: NOTADMITTED (NAMEINUSE for a polled device) if it may not use the name; LIMITED code limit ms
-- if a new host must retry later; RENAMING while the host of one of its former names is being renamed;
-- NOLOGIN if the connection's user may not do what the hello needs, which asks for a login.
local function hello(_, args)
  local reply = greet(args, false)
  if reply.err and not needs_login(reply) then return reply end
  local id = identify_request(args)
  if not id then return reply.err and refused_error('the hello is too large') or reply end
  local result = take_result(id)
  if reply.err and result then
    if result.err then return result end
    -- The grant has dealt with the former names.
    args[8] = args[8] and ''
    reply = greet(args, false)
    -- The server has yet to create the user.
    if reply.err then results[id] = result end
  elseif reply.err then
    if not requests[id] then
      if request_count >= MAX_REQUESTS then return reply end
      request_count = request_count + 1
    end
    requests[id] = { args = args, time = now_ms() }
    return reply
  end
  requests[id] = nil
  return reply
end

-- netq_grant_logins
-- Runs the waiting hellos, which stores the logins of the agents that are admitted. Returns their number.
local function grant_logins()
  local waiting, count, now = requests, request_count, now_ms()
  requests, request_count = {}, 0
  if result_count >= MAX_RESULTS or abs(now - results_since) >= RESULT_TTL_MS then
    results, result_count, results_since, older_results = {}, 0, now, results
  end
  for id, request in pairs(waiting) do
    if abs(now - request.time) < REQUEST_TTL_MS then results[id] = { err = greet(request.args, true).err } end
  end
  result_count = result_count + count
  return count
end

register('netq_hello', hello, 'allow-oom')
register_for_servers('netq_grant_logins', grant_logins, 'allow-oom')
end
-- Revokes logins, and lets the servers' own agents join and leave. Called by cts-auth on the master.

local SERVER_AGENTS = CONTROL .. 'server-agents'

local function revoke_host(host, owner)
  revoke_login(host, owner)
  call('HSET', OWNERS, host, REVOKED_OWNER)
  call('HDEL', agent_key(host), 'session')
end

-- Revokes every host that the secret with this digest owns, and returns their names.
local function revoke_secret(digest)
  local owners, hosts = call('HGETALL', OWNERS), {}
  for i = 1, #owners, 2 do
    if owners[i + 1] == digest then hosts[#hosts + 1] = owners[i] end
  end
  for _, host in ipairs(hosts) do revoke_host(host, digest) end
  return hosts
end

-- netq_revoke host
-- Locks a host's agent out until an operator accepts one for the name. The rows stay. Returns the revoked
-- hosts, which include the agent's other names; none if the host has no agent.
local function revoke(_, args)
  local host = args[1]
  if not is_agent_name(host) then return {} end
  local owner = call('HGET', OWNERS, host)
  if owner and #owner == 40 then return revoke_secret(owner) end
  revoke_host(host, owner)
  return { host }
end

-- netq_server_agent fingerprint record
-- Records which agent secret and enrollment token are on the disk of the server with this certificate. If
-- the server has been a member before, as when HA was off, its hosts are admitted again, and returned.
local function record_server_agent(_, args)
  call('HSET', SERVER_AGENTS, args[1], args[2])
  local digest, departed, hosts = match(args[2], '^%S+ (%x+)'), call('HGETALL', DEPARTED), {}
  accept_secret(digest)
  for i = 1, #departed, 2 do
    local host = departed[i]
    if departed[i + 1] == args[1] .. ' ' .. digest and call('HGET', OWNERS, host) == REVOKED_OWNER then
      call('HSET', OWNERS, host, digest)
      call('HDEL', REVOKED, host)
      call('HDEL', DEPARTED, host)
      hosts[#hosts + 1] = host
    end
  end
  return hosts
end

-- netq_enroll_server host digest record owner
-- Gives a hostname to the agent of a member, if `owner` still has it ('' for nobody), and records that.
-- Returns 1 if the owner has changed.
local function enroll_server_agent(_, args)
  local host, digest, owner = args[1], args[2], args[4]
  if (call('HGET', OWNERS, host) or '') ~= owner then return 0 end
  call('HSET', CONTROL .. 'server-hosts', host, args[3])
  call('HDEL', UNACCEPTED, host)
  if owner == digest then return 0 end
  set_login(host, nil)
  call('HSET', OWNERS, host, digest)
  call('HDEL', agent_key(host), 'session')
  call('HDEL', DEPARTED, host)
  -- A former member has returned with its agent.
  if call('HGET', REVOKED, host) == digest then call('HDEL', REVOKED, host) end
  return 1
end

-- netq_revoke_server fingerprint
-- Revokes what was on the disk of a former member, and returns the revoked hosts.
local function revoke_server(_, args)
  local digest, token = match(call('HGET', SERVER_AGENTS, args[1]) or '', '^%S+ (%x+) (%S+)$')
  call('HDEL', SERVER_AGENTS, args[1])
  if not digest then return {} end
  call('HDEL', CONTROL .. 'enrollment-tokens', token)
  local hosts = revoke_secret(digest)
  for _, host in ipairs(hosts) do call('HSET', DEPARTED, host, args[1] .. ' ' .. digest) end
  return hosts
end

register_for_servers('netq_revoke', revoke, 'allow-oom')
register_for_servers('netq_server_agent', record_server_agent, 'allow-oom')
register_for_servers('netq_enroll_server', enroll_server_agent, 'allow-oom')
register_for_servers('netq_revoke_server', revoke_server, 'allow-oom')
