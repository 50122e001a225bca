-- For cts-auth: a backup takes the place of what is stored.

local function last_id(stream)
  if call('EXISTS', stream) == 0 then return '0-0' end
  local info = call('XINFO', 'STREAM', stream)
  for i = 1, #info, 2 do
    if info[i] == 'last-generated-id' then return info[i + 1] end
  end
end

-- Whether the id a of a stream's entry is after b.
local function is_after(a, b)
  local a_ms, a_n = match(a, '^(%d+)%-(%d+)$')
  local b_ms, b_n = match(b, '^(%d+)%-(%d+)$')
  if a_ms == b_ms then return tonumber(a_n) > tonumber(b_n) end
  return tonumber(a_ms) > tonumber(b_ms)
end

local function unlink_all(pattern)
  for _, key in ipairs(call('KEYS', pattern)) do call('UNLINK', key) end
end

-- Puts the staged keys in the place of the agents' data and of what the servers saw. The cluster, its
-- history, the settings and the cursors of the notifier stay as they are; where there are none, those of the
-- backup are taken. So do the samples, which the InfluxDBs here have read already, and what says who is let
-- in, of which none is ever taken from a backup: tokens, the choice of enrolment, and the owners of the hosts
-- that are known now. Nothing goes back that orders copies or entries of the log.
local function swap(id, name)
  local log = last_id(DATA .. 'log')
  local applied = tonumber(call('GET', DATA .. 'applied') or 0)
  local samples = call('EXISTS', DATA .. 'stats') == 1
  local hosts, owners = call('SMEMBERS', DATA .. 'hosts'), call('HGETALL', OWNERS)
  forget_held()
  for _, key in ipairs(call('KEYS', DATA .. '*')) do
    if key ~= DATA .. 'stats' then call('UNLINK', key) end
  end
  call('UNLINK', CONTROL .. 'observed')
  -- A token that was deleted since then would let somebody in again. Who asks for a name asks again.
  for _, name in ipairs({ 'c:tokens', 'c:enrolment', 'c:enrolment-tokens', 'd:asking', 'd:asking-n' }) do
    call('UNLINK', STAGED .. name)
  end
  for _, key in ipairs(call('KEYS', STAGED .. '*')) do
    local place = '@PREFIX@' .. sub(key, #STAGED + 1)
    if call('EXISTS', place) == 1 then call('UNLINK', key) else call('RENAME', key, place) end
  end
  name_hosts()
  for _, host in ipairs(hosts) do call('HDEL', OWNERS, host) end
  for i = 1, #owners, 2 do call('HSET', OWNERS, owners[i], owners[i + 1]) end
  if call('EXISTS', DATA .. 'log') == 1 and is_after(log, last_id(DATA .. 'log')) then
    call('XSETID', DATA .. 'log', log)
  end
  call('SET', DATA .. 'applied', int(max(applied, tonumber(call('GET', DATA .. 'applied') or 0))))
  local now = int(now_ms())
  call('HSET', CONTROL .. 'cluster', 'restored', id .. ' ' .. now .. ' ' .. name, 'writable-since', now)
  call('HINCRBY', CONTROL .. 'cluster', 'marker-n', 1)
end

-- netq_restore begin|stage|ready|fence|drop|swap id [name]        (cts-auth; docs/decisions/13-backup.md) The
-- steps of a restore. begin: what was staged before is dropped, and `id` is staged from now on; stage: that
-- goes on; ready: all of it is there (a replica that has this has all that came before); fence: nothing of an
-- agent is taken any more; drop: it is given up, and all is as it was; swap: what is staged takes its place,
-- at once. STALE if another restore is staged.
local function restore(_, args)
  local step, id = args[1], args[2]
  local cluster = CONTROL .. 'cluster'
  local staged = call('HGET', cluster, 'staged')
  if step ~= 'begin' and staged ~= id then
    return redis.error_reply('STALE what was read of the backup is not in the store any more')
  end
  if step == 'begin' then
    unlink_all(STAGED .. '*')
    call('HDEL', cluster, 'fence', 'ready')
  end
  if step == 'swap' and call('HGET', cluster, 'ready') ~= id then
    return redis.error_reply('STALE not all of the backup is in the store')
  end
  if step == 'begin' or step == 'stage' or step == 'ready' then
    call('HSET', cluster, 'staged', id, 'staged-at', int(now_ms()))
    if step == 'ready' then call('HSET', cluster, 'ready', id) end
  elseif step == 'fence' then
    call('HSET', cluster, 'fence', id)
  else
    if step == 'swap' then swap(id, args[3]) else unlink_all(STAGED .. '*') end
    call('HDEL', cluster, 'staged', 'staged-at', 'ready', 'fence')
  end
  return 'OK'
end

register_for_servers('netq_restore', restore, 'allow-oom')
