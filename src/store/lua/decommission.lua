-- Removes hosts. Called by cts-auth on the master.

-- netq_decommission host [table]...
-- Removes a host and its rows from the current state; the caller lists all its tables. The log keeps its
-- history and gets an "X" line, which tells log consumers about the removal. The hostname becomes free.
-- Returns OK, HEARD (its agent has not been silent long enough) or UNKNOWN (no such host).
-- netq_purge host [table]...
-- Like netq_decommission, but also removes a host whose agent is alive. That agent may return.
local function remove_host(args, force, revokes)
  local host = args[1]
  local key = agent_key(host)
  local fields = call('HMGET', key, 'seen', 'heartbeat', 'mark')
  if not fields[1] and call('SISMEMBER', DATA .. 'hosts', host) == 0 and not call('HGET', OWNERS, host) then
    return 'UNKNOWN'
  end
  local now = now_ms()
  if not force and fields[1] and now - fields[1] < silence_threshold(fields[2]) then return 'HEARD' end
  for i = 2, #args do
    call('UNLINK', DATA .. 's:' .. args[i] .. ':' .. host, DATA .. 'sync:' .. args[i] .. ':' .. host)
  end
  call('UNLINK', key, DATA .. 'reading:' .. host, samples_key(host))
  call('SREM', DATA .. 'hosts', host)
  revoke_login(host, revokes and call('HGET', OWNERS, host))
  call('HDEL', OWNERS, host)
  call('HDEL', UNACCEPTED, host)
  -- A member's record keeps it from enrolling its agent again. A former member may, if it returns.
  local server = match(call('HGET', CONTROL .. 'server-hosts', host) or '', '^%S+')
  local members = ' ' .. (call('HGET', CONTROL .. 'cluster', 'servers') or '') .. ' '
  if server and not string.find(members, ' ' .. server .. ' ', 1, true) then
    call('HDEL', CONTROL .. 'server-hosts', host)
  end
  remove_pending(host)
  reset_usage(host)
  log_changes(host, fields[3] or '0', '0', int(now), 'X\tdecommissioned')
  return 'OK'
end

register_for_servers('netq_decommission', function(_, args) return remove_host(args, false, true) end, 'allow-oom')
register_for_servers('netq_purge', function(_, args) return remove_host(args, true) end, 'allow-oom')
