-- For cts-auth: what is stored of a host that is gone.

-- netq_decommission host [table]...                                     (cts-auth of the master) Removes a
-- host with the rows of these tables, all that it has, from what is so now. The log keeps what was, and gets
-- an entry with a line "X", by which those who follow it know the same. Its name is anybody's. Returns OK;
-- HEARD: its agent was not silent for as long as it takes to be taken for gone; UNKNOWN: there is no such
-- host.
-- netq_purge host [table]...                                        The same, whether it is heard or not.
local function remove_host(args, though_heard)
  local host = args[1]
  local key = agent_key(host)
  local known = call('HMGET', key, 'seen', 'heartbeat', 'mark')
  if not known[1] and call('SISMEMBER', DATA .. 'hosts', host) == 0 and not call('HGET', OWNERS, host) then
    return 'UNKNOWN'
  end
  local now = now_ms()
  if not though_heard and known[1] and now - known[1] < silent_after(known[2]) then return 'HEARD' end
  for i = 2, #args do
    call('UNLINK', DATA .. 's:' .. args[i] .. ':' .. host, DATA .. 'sync:' .. args[i] .. ':' .. host)
  end
  call('UNLINK', key, DATA .. 'reading:' .. host)
  call('SREM', DATA .. 'hosts', host)
  call('HDEL', OWNERS, host)
  forget_asking(host)
  forget_held(host)
  log_changes(host, known[3] or '0', '0', int(now), 'X\tdecommissioned', {})
  return 'OK'
end

register_for_servers('netq_decommission', function(_, args) return remove_host(args) end, 'allow-oom')
register_for_servers('netq_purge', function(_, args) return remove_host(args, true) end, 'allow-oom')
