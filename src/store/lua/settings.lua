-- The preconditions and side effects of settings, for netq_configure. Those of devices are in devices.lua.

function PRECONDITIONS.unchanged(key, record, requires)
  if (call('HGET', key, record.field) or '') ~= requires.previous then return { 'TAKEN' } end
end

function PRECONDITIONS.existing(key, record)
  if call('HEXISTS', key, record.field) == 0 then return { 'UNKNOWN' } end
end

PRECONDITIONS['within-limit'] = function(key, record, requires)
  if call('HEXISTS', key, record.field) == 0 and call('HLEN', key) >= requires.maxRecords then return { 'FULL' } end
end

-- Replaces the name in `field` with the field that has the record, which for a token is its digest.
PRECONDITIONS['known-name'] = function(key, record)
  local fields = call('HGETALL', key)
  for i = 1, #fields, 2 do
    if decode(fields[i + 1]).name == record.field then
      record.field = fields[i]
      return
    end
  end
  return { 'UNKNOWN' }
end

-- An expired token is kept until its name or its slot is needed. This then sets `displaces`.
PRECONDITIONS['free-name'] = function(key, record, requires)
  local name = decode(record.text).name
  local fields = call('HGETALL', key)
  local settled = now_ms() - max(0, unsettled_ms(now_ms()))
  local field
  local expired
  for i = 1, #fields, 2 do
    local entry = decode(fields[i + 1])
    if entry.name == name then field = fields[i] end
    if entry['until'] and entry['until'] <= settled and (entry.name == name or not expired) then
      expired = fields[i]
    end
  end
  if field and field ~= expired then return { 'TAKEN' } end
  if field or #fields >= 2 * requires.maxRecords then
    if not expired then return { 'FULL' } end
    record.displaces = expired
  end
end

-- The scalar settings.
function WRITERS.cluster(key, record)
  -- A restore keeps an operator's choice.
  call('HSET', key, record.field, record.text, record.field .. '-chosen', '1')
  if record.field == 'probes' and record.text ~= 'on' then call('UNLINK', CONTROL .. 'probes') end
  announce_scalars()
end

function WRITERS.limits(key, record)
  local history_days = read_history_days(CONTROL)
  store_record(key, record)
  keep_audit_days(history_days)
end

-- The notifier's settings. A new receiver starts at the current end of the log, and the cursor of a removed
-- one is deleted.
function WRITERS.settings(key, record)
  store_record(key, record)
  if not record.receivers then return end
  local cursors = CONTROL .. 'cursors'
  local is_listed = {}
  for _, name in ipairs(record.receivers) do is_listed[name] = true end
  for _, name in ipairs(call('HKEYS', cursors)) do
    -- The fields `<receiver> backlog` and `<receiver> duty` belong to the cursor.
    if not is_listed[match(name, '^[^ ]*')] then call('HDEL', cursors, name) end
  end
  local last = call('XREVRANGE', DATA .. 'log', '+', '-', 'COUNT', 1)[1]
  for name in pairs(is_listed) do call('HSETNX', cursors, name, last and last[1] or '0-0') end
end
