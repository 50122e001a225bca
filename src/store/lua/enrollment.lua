-- Agent approval. Called by cts-auth on the master.

-- netq_accept host digest
-- Assigns a hostname to the agent whose secret has this SHA-1 (at least its first 16 digits), whether it is
-- pending now or connects later. The digest '-' selects a pending agent that has no secret. The previous
-- writer loses its session, and batch numbering continues. Returns OK, or CHANGED if the digest is '-' and no
-- agent without a secret is pending, or if the host is a polled device.
local function accept(_, args)
  local host, digest = args[1], args[2]
  if call('HGET', OWNERS, host) == POLLED_OWNER then return 'CHANGED' end
  local key, entry = agent_key(host), read_pending(host)
  local fields = call('HMGET', key, 'id', 'seen')
  local is_match = entry and sub(entry.digest, 1, #digest) == digest
  if not is_match and digest == '-' then return 'CHANGED' end
  if is_match then
    call('HSET', key, 'id', entry.id, 'seen', int(max(tonumber(fields[2] or 0), entry.last_attempt)))
    call('SADD', DATA .. 'hosts', host)
    digest = entry.digest
  end
  if call('HGET', REVOKED, host) == digest then call('HDEL', REVOKED, host) end
  set_login(host, nil)
  if digest == '-' then call('HDEL', OWNERS, host) else call('HSET', OWNERS, host, digest) end
  call('HDEL', key, 'session')
  remove_pending(host)
  return 'OK'
end

register_for_servers('netq_accept', accept, 'allow-oom')
