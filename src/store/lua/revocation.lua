-- Revokes logins, and lets the servers' own agents join and leave. Called by cts-auth on the master.

local SERVER_AGENTS = CONTROL .. 'server-agents'

local function revoke_host(host, owner)
  revoke_login(host, owner)
  call('HSET', OWNERS, host, REVOKED_OWNER)
  call('HDEL', agent_key(host), 'session')
end

-- Revokes every host that the secret with this digest owns, and returns their names.
local function revoke_secret(digest)
  local owners = call('HGETALL', OWNERS)
  local hosts = {}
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
  local digest = match(args[2], '^%S+ (%x+)')
  local departed = call('HGETALL', DEPARTED)
  local hosts = {}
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
  local host = args[1]
  local digest = args[2]
  local owner = args[4]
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
