-- The agents' probe assignments and the monitored addresses. Called by cts-auth on the master.

-- netq_assign_probes [host assignment]...
-- Replaces assignments (protocol/agent/probe-assignment.ts). Empty text deletes one. Does nothing if
-- probes were turned off in the meantime.
local function assign_probes(_, args)
  if call('HGET', CONTROL .. 'cluster', 'probes') ~= 'on' then return 'OK' end
  local key = CONTROL .. 'probes'
  for i = 1, #args, 2 do
    if args[i + 1] == '' then call('HDEL', key, args[i]) else call('HSET', key, args[i], args[i + 1]) end
  end
  return 'OK'
end

-- netq_publish_addresses version ranges
-- Replaces the monitored addresses (protocol/agent/monitored-addresses.ts).
local function publish_addresses(_, args)
  call('HSET', CONTROL .. 'cluster', 'addresses-version', args[1], 'addresses', args[2])
  return 'OK'
end

register_for_servers('netq_assign_probes', assign_probes)
register_for_servers('netq_publish_addresses', publish_addresses, 'allow-oom')
