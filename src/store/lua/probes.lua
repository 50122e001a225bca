-- The probe setting and the agents' assignments. Called by cts-auth on the master.

-- netq_probes on|off
-- Turning probes off also deletes the assignments.
local function set_probes(_, args)
  call('HSET', CONTROL .. 'cluster', 'probes', args[1])
  if args[1] ~= 'on' then call('UNLINK', CONTROL .. 'probes') end
  return 'OK'
end

-- netq_assign_probes [host assignment]...
-- Replaces assignments (model/protocol/probe-assignment.ts). Empty text deletes one. Does nothing if probes
-- were turned off in the meantime.
local function assign_probes(_, args)
  if call('HGET', CONTROL .. 'cluster', 'probes') ~= 'on' then return 'OK' end
  local key = CONTROL .. 'probes'
  for i = 1, #args, 2 do
    if args[i + 1] == '' then call('HDEL', key, args[i]) else call('HSET', key, args[i], args[i + 1]) end
  end
  return 'OK'
end

register_for_servers('netq_probes', set_probes, 'allow-oom')
register_for_servers('netq_assign_probes', assign_probes)
