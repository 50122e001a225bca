-- Restores a backup. Called by cts-auth. settings/restore-rules.ts declares what happens to each
-- key, and cluster/backup/restore-plan.ts predicts it for the operator.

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
-- The outages stay with their alerts. So does the status of each restored node: the backup's would resolve
-- the alert of a node that has died since, or hide from a new cluster that one was dead already.
-- The row of a failing channel stays too, or its failure would be sent twice, or its recovery never.
local function keep_alerts()
  local staged = STAGED .. 'c:observed'
  local function is_alert(field)
    return match(field, '^cluster\tcluster\talert[ %-]') or match(field, '^cluster\tcluster%-outages\t')
      or match(field, '^cluster\tcluster\tchannel ')
  end
  local function status_host(field)
    local host, key = match(field, '^agent\t([^\t]*)\t(.*)$')
    return (key == host or key == 'device login') and host
  end
  for _, field in ipairs(call('HKEYS', staged)) do
    if is_alert(field) or status_host(field) then call('HDEL', staged, field) end
  end
  local current = call('HGETALL', CONTROL .. 'observed')
  for i = 1, #current, 2 do
    local host = status_host(current[i])
    if is_alert(current[i]) or host and call('SISMEMBER', STAGED .. 'd:hosts', host) == 1 then
      call('HSET', staged, current[i], current[i + 1])
    end
  end
  call('UNLINK', CONTROL .. 'observed')
end

-- New alerts must not take the IDs of those in the restored history. The revision makes the engine reload.
local function advance_alert_ids(id)
  local alerting = CONTROL .. 'alerting'
  local next_id = tonumber(call('HGET', STAGED .. 'c:alerting', 'next-id') or 0)
  if next_id > tonumber(call('HGET', alerting, 'next-id') or 1) then
    call('HSET', alerting, 'next-id', int(next_id), 'revision', id)
  end
end

-- The backup's devices must not take the hostname of a current agent. If they are adopted by a cluster that
-- keeps its own credentials, they bring theirs, and a token's device is held if it would get another secret.
local function prepare_devices(replaces_settings)
  local needs_credentials = not replaces_settings and call('EXISTS', CONTROL .. 'devices') == 0
    and call('EXISTS', CONTROL .. 'credentials') == 1
  local devices = STAGED .. 'c:devices'
  for _, name in ipairs(call('HKEYS', devices)) do
    if is_agent_name(name) then
      call('HDEL', devices, name)
      call('HDEL', STAGED .. 'd:assignments', name)
    elseif needs_credentials then
      local device = decode(call('HGET', devices, name))
      for _, credential in ipairs({ device.credential, device.jumpCredential }) do
        local record = call('HGET', STAGED .. 'c:credentials', credential)
        if record then call('HSETNX', CONTROL .. 'credentials', credential, record) end
        if not is_same_login(record, call('HGET', CONTROL .. 'credentials', credential)) then
          hold_token_device(devices, device)
        end
      end
    end
  end
end

-- Frees the names of the devices that the restore has removed, and keeps new epochs above the restored ones.
local function reconcile_devices()
  local owners = call('HGETALL', OWNERS)
  local assignments = DATA .. 'assignments'
  for i = 1, #owners, 2 do
    local name = owners[i]
    if owners[i + 1] == POLLED_OWNER and call('HEXISTS', CONTROL .. 'devices', name) == 0
      and call('SISMEMBER', DATA .. 'hosts', name) == 0 then
      call('HDEL', OWNERS, name)
    end
  end
  local epoch = tonumber(call('HGET', CONTROL .. 'cluster', 'poller-epoch') or 0)
  for _, assignment in ipairs(call('HVALS', assignments)) do epoch = max(epoch, tonumber(match(assignment, '^%d+'))) end
  if epoch > 0 then call('HSET', CONTROL .. 'cluster', 'poller-epoch', int(epoch)) end
end

-- A backup is no sign of life, and its heartbeat counts and times may be those of another cluster. A node
-- counts as restored until its next heartbeat, and a polled device until it responds at another time.
local function mark_hosts_restored(now)
  for _, host in ipairs(call('SMEMBERS', DATA .. 'hosts')) do
    local key = agent_key(host)
    local fields = call('HMGET', key, 'seen', 'info')
    call('HDEL', key, 'heard')
    call('HSET', key, 'restored', match(fields[2] or '', '"answered":(%d+)') or '0')
    if tonumber(fields[1] or 0) > now then call('HSET', key, 'seen', int(now)) end
  end
end

-- Lists the current hosts and approvals, each with its owner and its mark as unaccepted.
local function read_claims()
  local claims = {}
  for _, hosts in ipairs({ call('SMEMBERS', DATA .. 'hosts'), call('HKEYS', OWNERS) }) do
    for _, host in ipairs(hosts) do
      claims[host] = { owner = call('HGET', OWNERS, host), mark = call('HGET', UNACCEPTED, host) }
    end
  end
  return claims
end

-- Puts the claims from before the restore over the restored ones. An unaccepted host yields to an accepted
-- one of the backup, as on a rebuilt cluster that agents have reached first, unless that one was revoked
-- since.
local function merge_claims(claims)
  local revoked = {}
  for _, digest in ipairs(call('HVALS', REVOKED)) do revoked[digest] = true end
  for host, claim in pairs(claims) do
    local saved = call('HGET', OWNERS, host)
    local owner = claim.owner
    if claim.mark and owner and #owner == 40 and saved and #saved == 40 and not revoked[saved]
      and is_accepted(host, saved) then
      if saved ~= owner then set_login(host, nil) end
    else
      if owner then call('HSET', OWNERS, host, owner) else call('HDEL', OWNERS, host) end
      if claim.mark and is_agent_name(host) then call('HSET', UNACCEPTED, host, claim.mark)
      else call('HDEL', UNACCEPTED, host) end
    end
  end
end

-- Applies the revocations to the restored hosts. A revoked secret may own other names in the backup, and the
-- backup's revocations may be of agents that have since been accepted again.
local function reconcile_revocations()
  local revoked = {}
  local logins = call('HGETALL', LOGINS)
  local owners = call('HGETALL', OWNERS)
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

-- The existing audit log is never replaced. If the backup has entries that it lacks, as on a rebuilt cluster,
-- the existing entries are appended to those of the backup.
local function merge_staged_audit()
  local expired = tonumber(call('HGET', CONTROL .. 'audit-state', 'expired') or 0)
  for _, staged in ipairs(call('KEYS', STAGED .. 'c:audit:*')) do
    local stream = '@PREFIX@' .. sub(staged, #STAGED + 1)
    local newest = call('XREVRANGE', staged, '+', '-', 'COUNT', 1)[1]
    local known = newest and call('XRANGE', stream, newest[1], newest[1])[1]
    local newest_ms = newest and tonumber(match(newest[1], '^%d+'))
    if newest and newest_ms >= expired and not (known and known[2][2] == newest[2][2]) then
      for _, entry in ipairs(call('XRANGE', stream, '-', '+')) do
        local is_later = tonumber(match(entry[1], '^%d+')) > newest_ms
        call('XADD', staged, is_later and entry[1] or int(newest_ms) .. '-*', 'e', entry[2][2])
      end
      call('RENAME', staged, stream)
    end
  end
end

-- Removes the limit audit-days from the current or the staged control keys, and returns it if it was set.
local function take_audit_days(control)
  local days = call('HGET', control .. 'limits', 'audit-days')
  call('HDEL', control .. 'limits', 'audit-days')
  return days
end

-- Replaces the agents' data and the servers' observations with the staged keys, and treats every other key by
-- its rule. The owners of accepted hosts stay. Counters and log IDs never move backward. A drill
-- begins in the same call that brings its settings, so nothing can act on them first.
local function swap(id, name)
  local cluster = CONTROL .. 'cluster'
  local mode = call('HGET', STAGED .. 'c:cluster', 'mode') or 'data'
  if mode == 'end-drill' then discard_drill(id) end
  local log = last_id(DATA .. 'log')
  -- A receiver whose cursor has not reached the end of this log is warned that it may have missed events.
  local last_entry = call('XREVRANGE', DATA .. 'log', '+', '-', 'COUNT', 1)[1]
  for _, field in ipairs(last_entry and call('HKEYS', CONTROL .. 'cursors') or {}) do
    if not find(field, ' ', 1, true) then call('HSET', CONTROL .. 'cursors', field .. ' replaced', last_entry[1]) end
  end
  local applied = tonumber(call('GET', DATA .. 'applied') or 0)
  local claims = read_claims()
  local rules = index_rules()
  -- No restore lowers audit-days, so it is held back while the other limits are adopted or replaced.
  local own_audit_days = take_audit_days(CONTROL)
  local saved_audit_days = take_audit_days(STAGED .. 'c:') or read_history_days(STAGED .. 'c:')
  local audit_days = max(read_history_days(CONTROL), tonumber(saved_audit_days))
  prepare_devices(mode ~= 'data')
  reset_usage()
  for _, key in ipairs(call('KEYS', DATA .. '*')) do
    if (rules['d:' .. sub(key, #DATA + 1)] or 'merge') == 'merge' then call('UNLINK', key) end
  end
  keep_alerts()
  advance_alert_ids(id)
  -- A backup without a baseline keeps the current one: learning anew would accept every loss.
  if call('EXISTS', STAGED .. 'c:baseline') == 1 then call('UNLINK', CONTROL .. 'baseline') end
  merge_staged_audit()
  prepare_settings(mode ~= 'data')
  announce_scalars()
  for _, key in ipairs(call('KEYS', STAGED .. '*')) do
    local target = sub(key, #STAGED + 1)
    local rule = rules[target]
    local is_dropped = rule == 'keep' or rule == 'never' or rule == 'fill' and mode == 'drill'
    target = '@PREFIX@' .. target
    if is_dropped or call('EXISTS', target) == 1 then call('UNLINK', key) else call('RENAME', key, target) end
  end
  if own_audit_days then call('HSET', CONTROL .. 'limits', 'audit-days', own_audit_days) end
  keep_audit_days(audit_days)
  if mode == 'drill' then
    call('HSET', cluster, 'drill', '1')
    call('UNLINK', DATA .. 'assignments')
  end
  merge_claims(claims)
  reconcile_revocations()
  reconcile_devices()
  if call('EXISTS', DATA .. 'log') == 1 and is_after(log, last_id(DATA .. 'log')) then
    call('XSETID', DATA .. 'log', log)
  end
  call('SET', DATA .. 'applied', int(max(applied, tonumber(call('GET', DATA .. 'applied') or 0))))
  local now = now_ms()
  mark_hosts_restored(now)
  call('HSET', cluster, 'restored', id .. ' ' .. int(now) .. ' ' .. name, 'writable-since', int(now))
  call('HINCRBY', cluster, 'marker-n', 1)
end

-- netq_restore begin|stage|ready|fence|drop|swap id [name]
-- Runs one step of a restore (src/cluster/backup/README.md). Fails with STALE if another restore is staged.
-- - begin: discards any staged keys, and starts staging `id`
-- - stage: follows each write, and records that staging is still in progress
-- - ready: marks staging as complete; a replica that has this mark has all staged keys
-- - fence: rejects agent writes from now on
-- - drop: aborts, leaving the store unchanged
-- - swap: atomically replaces the data with the staged keys
local function restore(_, args)
  local step = args[1]
  local id = args[2]
  local cluster = CONTROL .. 'cluster'
  local staged = call('HGET', cluster, 'staged')
  if step ~= 'begin' and staged ~= id then
    -- The late writes of a dropped restore would stay for good, or become part of the next one.
    if step == 'stage' then
      unlink_all(STAGED .. '*')
      call('HDEL', cluster, 'staged', 'staged-at', 'ready', 'fence')
    end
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
