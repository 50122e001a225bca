-- Restores a backup. Called by cts-auth.

local function last_id(stream)
  if call('EXISTS', stream) == 0 then return '0-0' end
  local info = call('XINFO', 'STREAM', stream)
  for i = 1, #info, 2 do
    if info[i] == 'last-generated-id' then return info[i + 1] end
  end
end

-- Checks whether stream entry ID a is later than b.
local function is_after(a, b)
  local a_ms, a_n = match(a, '^(%d+)%-(%d+)$')
  local b_ms, b_n = match(b, '^(%d+)%-(%d+)$')
  if a_ms == b_ms then return tonumber(a_n) > tonumber(b_n) end
  return tonumber(a_ms) > tonumber(b_ms)
end

local function unlink_all(pattern)
  for _, key in ipairs(call('KEYS', pattern)) do call('UNLINK', key) end
end

-- Puts the current alerts in place of the staged ones, because receivers are waiting for their resolution.
-- The outages stay with their alerts.
local function keep_alerts()
  local staged = STAGED .. 'c:observed'
  local function is_alert(field)
    return match(field, '^cluster\tcluster\talert[ %-]') or match(field, '^cluster\tcluster%-outages\t')
  end
  for _, field in ipairs(call('HKEYS', staged)) do
    if is_alert(field) then call('HDEL', staged, field) end
  end
  local current = call('HGETALL', CONTROL .. 'observed')
  for i = 1, #current, 2 do
    if is_alert(current[i]) then call('HSET', staged, current[i], current[i + 1]) end
  end
  call('UNLINK', STAGED .. 'c:alerting', STAGED .. 'c:alert-conditions')
end

-- Like other settings, the backup's devices are used only if the store has none. They then need their
-- credentials, and must not take the hostname of a current agent. The poller key is never restored.
local function prepare_devices()
  local has_devices = call('EXISTS', CONTROL .. 'devices') == 1
  local has_credentials = call('EXISTS', CONTROL .. 'credentials') == 1
  local devices = STAGED .. 'c:devices'
  call('UNLINK', STAGED .. 'c:poller-key', STAGED .. 'd:pollers', STAGED .. 'd:triggers')
  for _, name in ipairs(call('HKEYS', devices)) do
    if is_agent_name(name) then
      call('HDEL', devices, name)
      call('HDEL', STAGED .. 'd:assignments', name)
    elseif has_credentials and not has_devices then
      local credential = decode(call('HGET', devices, name)).credential
      local record = call('HGET', STAGED .. 'c:credentials', credential)
      if record then call('HSETNX', CONTROL .. 'credentials', credential, record) end
    end
  end
end

-- Applies the revocations to the restored hosts. A revoked secret may own other names in the backup, and the
-- backup's revocations may be of agents that have since been accepted again.
local function reconcile_revocations()
  local revoked, logins, owners = {}, call('HGETALL', LOGINS), call('HGETALL', OWNERS)
  for _, digest in ipairs(call('HVALS', REVOKED)) do revoked[digest] = true end
  for i = 1, #logins, 2 do
    local digest = sub(logins[i + 1], 1, 40)
    revoked[digest] = nil
    if call('HGET', REVOKED, logins[i]) == digest then call('HDEL', REVOKED, logins[i]) end
  end
  for i = 1, #owners, 2 do
    if revoked[owners[i + 1]] then call('HSET', REVOKED, owners[i], owners[i + 1]) end
  end
end

-- Replaces the agents' data and the servers' observations with the staged keys. Existing membership, failover
-- history, settings and notifier cursors are kept; the backup's are used only where none exist. The same goes
-- for the statistics, which the InfluxDBs have already consumed. Access control is never restored: tokens,
-- logins, the enrollment mode, and the owners of currently known hosts. Counters and log IDs never move
-- backward.
local function swap(id, name)
  local log = last_id(DATA .. 'log')
  local applied = tonumber(call('GET', DATA .. 'applied') or 0)
  local has_stats = call('EXISTS', DATA .. 'stats') == 1
  local hosts, owners = call('SMEMBERS', DATA .. 'hosts'), call('HGETALL', OWNERS)
  prepare_devices()
  reset_usage()
  for _, key in ipairs(call('KEYS', DATA .. '*')) do
    if key ~= DATA .. 'stats' and key ~= LOGINS then call('UNLINK', key) end
  end
  keep_alerts()
  call('UNLINK', CONTROL .. 'observed')
  -- A backup without a baseline keeps the current one: learning anew would accept every loss.
  if call('EXISTS', STAGED .. 'c:baseline') == 1 then call('UNLINK', CONTROL .. 'baseline') end
  -- Restoring a token or a provider that has since been deleted would grant access again. Pending agents
  -- retry.
  for _, name in ipairs({ 'c:tokens', 'c:sso', 'c:enrolment', 'c:enrolment-tokens', 'd:asking', 'd:asking-n', 'd:logins' }) do
    call('UNLINK', STAGED .. name)
  end
  -- Existing backups would be encrypted to keys that this cluster's operator may not hold.
  call('UNLINK', STAGED .. 'c:recipients')
  -- A site that has since been deleted would be readable again.
  call('UNLINK', STAGED .. 'c:sites')
  -- An operator may since have revoked the agent of a former member for good.
  call('UNLINK', STAGED .. 'c:departed')
  merge_staged_audit()
  -- The receivers in a backup expect what they got then, which is events for a backup of an older release.
  local alert_notifications = call('GETDEL', STAGED .. 'c:alert-notifications') or 'off'
  if call('HEXISTS', CONTROL .. 'cluster', 'alert-notifications-chosen') == 0 then
    call('HSET', CONTROL .. 'cluster', 'alert-notifications', alert_notifications)
  end
  for _, key in ipairs(call('KEYS', STAGED .. '*')) do
    local target = '@PREFIX@' .. sub(key, #STAGED + 1)
    if call('EXISTS', target) == 1 then call('UNLINK', key) else call('RENAME', key, target) end
  end
  migrate_hostnames()
  for _, host in ipairs(hosts) do call('HDEL', OWNERS, host) end
  for i = 1, #owners, 2 do call('HSET', OWNERS, owners[i], owners[i + 1]) end
  reconcile_revocations()
  if call('EXISTS', DATA .. 'log') == 1 and is_after(log, last_id(DATA .. 'log')) then
    call('XSETID', DATA .. 'log', log)
  end
  call('SET', DATA .. 'applied', int(max(applied, tonumber(call('GET', DATA .. 'applied') or 0))))
  local now = int(now_ms())
  call('HSET', CONTROL .. 'cluster', 'restored', id .. ' ' .. now .. ' ' .. name, 'writable-since', now)
  call('HINCRBY', CONTROL .. 'cluster', 'marker-n', 1)
end

-- netq_restore begin|stage|ready|fence|drop|swap id [name]
-- Runs one step of a restore (src/server/backup/README.md). Fails with STALE if another restore is staged.
-- - begin: discards any staged keys, and starts staging `id`
-- - stage: records that staging is still in progress
-- - ready: marks staging as complete; a replica that has this mark has all staged keys
-- - fence: rejects agent writes from now on
-- - drop: aborts, leaving the store unchanged
-- - swap: atomically replaces the data with the staged keys
local function restore(_, args)
  local step, id = args[1], args[2]
  local cluster = CONTROL .. 'cluster'
  local staged = call('HGET', cluster, 'staged')
  if step ~= 'begin' and staged ~= id then
    return redis.error_reply('STALE the staged backup is no longer in the store')
  end
  if step == 'begin' then
    unlink_all(STAGED .. '*')
    call('HDEL', cluster, 'fence', 'ready')
  end
  if step == 'swap' and call('HGET', cluster, 'ready') ~= id then
    return redis.error_reply('STALE the backup is not fully staged')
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
