-- Agent approval. Called by cts-auth on the master.

-- netq_accept host digest
-- Accepts the agent whose secret has this SHA-1 (at least its first 16 digits) for a hostname, whether it
-- reports under that name, is pending or connects later. Another writer loses its session, and batch
-- numbering continues. Returns OK, or CHANGED if the host is a polled device.
local function accept(_, args)
  local host = args[1]
  local digest = args[2]
  local key = agent_key(host)
  local owner = call('HGET', OWNERS, host)
  local entry = read_pending(host)
  if owner == POLLED_OWNER then return 'CHANGED' end
  if entry and is_owner(digest, entry.digest) then
    local seen = tonumber(call('HGET', key, 'seen') or 0)
    call('HSET', key, 'id', entry.id, 'seen', int(max(seen, entry.last_attempt)))
    call('SADD', DATA .. 'hosts', host)
    digest = entry.digest
  elseif owner and #owner == 40 and is_owner(digest, owner) and call('HGET', REVOKED, host) ~= owner then
    call('HDEL', UNACCEPTED, host)
    return 'OK'
  end
  if call('HGET', REVOKED, host) == digest then call('HDEL', REVOKED, host) end
  -- Until an agent that is approved in advance connects, the rows are still those of the unaccepted one.
  if #digest == 40 then call('HDEL', UNACCEPTED, host) end
  set_login(host, nil)
  call('HSET', OWNERS, host, digest)
  call('HDEL', key, 'session')
  remove_pending(host)
  return 'OK'
end

register_for_servers('netq_accept', accept, 'allow-oom')
