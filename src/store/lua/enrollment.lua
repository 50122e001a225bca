-- For cts-auth: what operators say of who may have which host name.

-- netq_accept host digest               (cts-auth of the master) Gives the host name to the agent whose
-- secret has this digest (its whole SHA-1, or its first 16 digits at least), whether it asks now or comes
-- later; or, with -, to the one without a secret that asks. Who wrote for the host before does so no more,
-- and the next batch is numbered as before. Returns OK; CHANGED: the one that asks has a secret, or there is
-- none.
local function accept(_, args)
  local host, wanted = args[1], args[2]
  local key, entry = agent_key(host), entry_of(host)
  local known = call('HMGET', key, 'id', 'seen')
  local is_it = entry and sub(entry.digest, 1, #wanted) == wanted
  if not is_it and wanted == '-' then return 'CHANGED' end
  if is_it then
    call('HSET', key, 'id', entry.id, 'seen', int(max(tonumber(known[2] or 0), entry.asked)))
    call('SADD', DATA .. 'hosts', host)
    wanted = entry.digest
  end
  if wanted == '-' then call('HDEL', OWNERS, host) else call('HSET', OWNERS, host, wanted) end
  call('HDEL', key, 'session')
  forget_asking(host)
  return 'OK'
end

-- netq_enrolment open|token|approve                   (cts-auth of the master) How hosts that are not known
-- yet are let in from now on. Those that are known stay.
local function enrolment(_, args)
  call('HSET', CONTROL .. 'enrolment', 'choice', args[1])
  return 'OK'
end

register_for_servers('netq_accept', accept, 'allow-oom')
register_for_servers('netq_enrolment', enrolment, 'allow-oom')
