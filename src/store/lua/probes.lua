-- The agents' probe assignments. Called by cts-auth on the master.

-- netq_assign_probes [host assignment]...
-- Replaces assignments (contracts/protocol/probe-assignment.ts). Empty text deletes one. Does nothing if
-- probes were turned off in the meantime.
local function assign_probes(_, args)
  if call('HGET', CONTROL .. 'cluster', 'probes') ~= 'on' then return 'OK' end
  local key = CONTROL .. 'probes'
  for i = 1, #args, 2 do
    if args[i + 1] == '' then call('HDEL', key, args[i]) else call('HSET', key, args[i], args[i + 1]) end
  end
  return 'OK'
end

register_for_servers('netq_assign_probes', assign_probes)
