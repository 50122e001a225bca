-- The notifier's state: server-side observations, delivery cursors and records, and its settings.

-- netq_observe [table host key row]...
-- Records what the servers observe about agents and each other; an empty row is a deletion. Each difference
-- from the last observation is logged as a change with batch number 0. Returns the number of differences.
-- Called by the notifier that evaluates alerts.
local function observe(_, args)
  local now = int(now_ms())
  local changed_count = 0
  for i = 1, #args, 4 do
    local tbl = args[i]
    local host = args[i + 1]
    local key = args[i + 2]
    local row = args[i + 3]
    local field = tbl .. '\t' .. host .. '\t' .. key
    local old = call('HGET', CONTROL .. 'observed', field) or ''
    if old ~= row then
      changed_count = changed_count + 1
      local line = tbl .. '\t' .. key
      if row == '' then
        call('HDEL', CONTROL .. 'observed', field)
        line = 'D\t' .. line
      else
        call('HSET', CONTROL .. 'observed', field, row)
        line = 'P\t' .. line .. '\t' .. row
      end
      log_changes(host, '0', '0', now, line, old ~= '' and old)
      -- Spares the receivers' queues a scan of the rows. A counter could repeat after a failover.
      if tbl == 'cluster' and match(key, '^alert ') then
        call('HSET', CONTROL .. 'alerting', 'rows-version', redis.sha1hex(now .. line))
      end
    end
  end
  return changed_count
end

-- netq_acknowledge id row
-- Sets the acknowledgment of a firing alert; an empty row removes it. Called by cts-auth.
-- Returns OK, UNKNOWN, PENDING or RESOLVED. Check and write are one step, so no row outlives its alert.
local function acknowledge(keys, args)
  local alert = call('HGET', CONTROL .. 'observed', 'cluster\tcluster\talert ' .. args[1])
  if not alert then return 'UNKNOWN' end
  -- cjson rejects the lone surrogates that truncated text can contain.
  local state = decode((string.gsub(alert, 'ud%x%x%x', 'u003f'))).state
  if state ~= 'firing' then return state == 'pending' and 'PENDING' or 'RESOLVED' end
  observe(keys, { 'cluster', 'cluster', 'alert-ack ' .. args[1], args[2] })
  return 'OK'
end

-- netq_notified integration cursor [record]...
-- Sets an integration's cursor, or the field `<integration> <part>` beside it, and appends its delivery
-- records. Without a change, the call only proves that the master is still writable.
local function record_delivery(_, args)
  call('HSET', CONTROL .. 'cursors', args[1], args[2])
  for i = 3, #args do
    call('XADD', CONTROL .. 'notifications', 'MAXLEN', '~', '10000', '*', 'n', args[i])
  end
  return 'OK'
end

-- Checks whether two IDs name the same event. Each server identifies a write outage by the last master
-- heartbeat that it saw (<word>-<ms>...), and they poll at different times. Distinct outages are further
-- apart than the 8 s after which they are reported.
local function is_same_event(a, b)
  if a == b then return true end
  local word, ms, rest = match(a, '^(%a+)%-(%d+)(.*)$')
  local other, other_ms, other_rest = match(b, '^(%a+)%-(%d+)(.*)$')
  return word ~= nil and word == other and rest == other_rest and abs(ms - other_ms) <= 5000
end

-- netq_record [integration event record]...
-- Records notifications that were sent during a write outage. Any server's notifier may call it. Duplicates
-- are dropped, because several servers may report the same event, and one may retry.
local function record_outage_notifications(_, args)
  for i = 1, #args, 3 do
    local is_duplicate = false
    for _, entry in ipairs(call('XREVRANGE', CONTROL .. 'notifications', '+', '-', 'COUNT', 1000)) do
      local record = decode(entry[2][2])
      is_duplicate = is_duplicate or record.integration == args[i] and is_same_event(record.event.id, args[i + 1])
    end
    if not is_duplicate then
      call('XADD', CONTROL .. 'notifications', 'MAXLEN', '~', '10000', '*', 'n', args[i + 2])
    end
  end
  return 'OK'
end

-- netq_duty hash field expected record
-- Replaces the record of a duty if it is still the expected one, and returns the record that is then stored.
-- Any server's notifier may call it (notifier/duties).
register_for_servers('netq_duty', function(_, args)
  local key = CONTROL .. (args[1] == 'alerting' and 'alerting' or 'cursors')
  local stored = call('HGET', key, args[2]) or ''
  if stored ~= args[3] then return stored end
  call('HSET', key, args[2], args[4])
  return args[4]
end, 'allow-oom')

-- netq_pulse server value
-- Shows that a notifier with duties lives, and forgets the pulses of former members.
register_for_servers('netq_pulse', function(_, args)
  local key = CONTROL .. 'alerting'
  local members = ' ' .. (call('HGET', CONTROL .. 'cluster', 'servers') or '') .. ' '
  for _, field in ipairs(call('HKEYS', key)) do
    local server = match(field, '^pulse (.*)')
    if server and not find(members, ' ' .. server .. ' ', 1, true) then call('HDEL', key, field) end
  end
  return call('HSET', key, 'pulse ' .. args[1], args[2])
end, 'allow-oom')

-- netq_notified_in_term term integration cursor [record]...
-- Like netq_notified, but fails with STALE unless the integration's duty is still in this term.
register_for_servers('netq_notified_in_term', function(keys, args)
  local term = table.remove(args, 1)
  local duty = call('HGET', CONTROL .. 'cursors', match(args[1], '^[^ ]*') .. ' duty') or ''
  if not find(duty, '"term":"' .. term .. '"', 1, true) then
    return redis.error_reply('STALE another server has taken over')
  end
  return record_delivery(keys, args)
end, 'allow-oom')

register_for_servers('netq_observe', observe, 'allow-oom')
register_for_servers('netq_acknowledge', acknowledge, 'allow-oom')
register_for_servers('netq_notified', record_delivery, 'allow-oom')
register_for_servers('netq_record', record_outage_notifications, 'allow-oom')
