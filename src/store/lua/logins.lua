-- The agents' logins, from which each server's cts-auth creates Redis users (access/logins/README.md).

local LOGINS = DATA .. 'logins'
local REVOKED = CONTROL .. 'revoked'
local DEPARTED = CONTROL .. 'departed'
-- The owner of a hostname whose agent was revoked (protocol/access/agent-login.ts). No digest starts with
-- it.
local REVOKED_OWNER = 'revoked'

-- Stores a host's login, or deletes it if `record` is nil. The revision is a time instead of a count, because
-- a count could repeat after a failover.
local function set_login(host, record)
  if (call('HGET', LOGINS, host) or nil) == record then return end
  if record then call('HSET', LOGINS, host, record) else call('HDEL', LOGINS, host) end
  call('HSET', LOGINS, '', concat(call('TIME'), '.'))
end

-- Deletes a host's login. It also records the owner, so that neither a restore nor an enrollment token lets
-- the same agent back in.
local function revoke_login(host, owner)
  set_login(host, nil)
  call('HDEL', DEPARTED, host)
  if owner and #owner == 40 then call('HSET', REVOKED, host, owner) end
end
