-- What a restore (restore.lua) does with the settings.

-- The key and rule of each item in settings/restore-rules.ts. A scalar setting also has its field and
-- its default, and a setting that shares its hash the fields of its part.
local RESTORE_ITEMS = { @RESTORE_ITEMS@ }

-- Returns the rules of whole keys. The agents' data has none, and neither has a key of a later release.
local function index_rules()
  local rules = {}
  for _, item in ipairs(RESTORE_ITEMS) do
    if not item.field then rules[item.key] = item.rule end
  end
  return rules
end

local function restore_scalar(item, replaces)
  local key = '@PREFIX@' .. item.key
  local mark = item.field .. '-chosen'
  local saved = call('HGET', STAGED .. item.key, item.field)
  local current = call('HGET', key, item.field)
  if not saved or saved == (current or item.default) then return end
  if not replaces and call('HEXISTS', key, mark) == 1 then return end
  call('HSET', key, item.field, saved)
  if replaces or call('HEXISTS', STAGED .. item.key, mark) == 1 then call('HSET', key, mark, '1') end
end

-- The replacement is a new version, even if it is empty: otherwise each server would publish its netq.yml
-- again. A receiver that is gone loses its cursor, or it would get old events if it came back.
local function replace_notifier_settings()
  local staged = STAGED .. 'c:settings'
  local cursors = CONTROL .. 'cursors'
  local version = call('HGET', CONTROL .. 'settings', 'version')
  if not version then return end
  call('HSET', staged, 'version', int(version + 1))
  call('HSETNX', staged, 'text', '')
  local text = call('HGET', staged, 'text')
  for _, field in ipairs(call('HKEYS', cursors)) do
    local name = match(field, '^[^ ]*')
    local entry = name == 'syslog-server' and '"syslog_server":' or '"name":"' .. name .. '"'
    if name ~= 'syslog' and not find(text, entry, 1, true) then call('HDEL', cursors, field) end
  end
end

-- Applies the scalar settings, and those that share a hash. If `replaces`, it makes room for whole keys.
local function prepare_settings(replaces)
  -- It is nested because the library is near Lua's limit of 200 locals.
  local function adopt_part(item)
    local key = '@PREFIX@' .. item.key
    local function is_own(text) return (find(text, item.marker, 1, true) ~= nil) == item.isMarked end
    local has_own = false
    for _, text in ipairs(call('HVALS', key)) do has_own = has_own or is_own(text) end
    local saved = call('HGETALL', STAGED .. item.key)
    for i = 1, #saved, 2 do
      local field = saved[i]
      local text = saved[i + 1]
      -- Without its record, what the restored baseline has kept could be neither listed nor put back.
      local row = item.baselinePrefix and item.baselinePrefix .. field
      if row and call('HEXISTS', STAGED .. 'c:baseline', row) == 1 then
        call('HSET', key, field, text)
      elseif not has_own and is_own(text) then
        call('HSETNX', key, field, text)
      end
    end
  end
  if replaces then replace_notifier_settings() end
  for _, item in ipairs(RESTORE_ITEMS) do
    if item.rule == 'adopt' then
      if item.field then
        restore_scalar(item, replaces)
      elseif replaces then
        call('UNLINK', '@PREFIX@' .. item.key)
      elseif item.marker then
        adopt_part(item)
      end
    end
  end
end

-- Deletes what the restore of an empty store would leave of a drill, so that a real restore adopts everything
-- and raises its own alerts. The revision makes the alert engine reload.
local function discard_drill(id)
  local cluster = CONTROL .. 'cluster'
  for _, item in ipairs(RESTORE_ITEMS) do
    if item.rule == 'adopt' and item.field then
      call('HDEL', '@PREFIX@' .. item.key, item.field, item.field .. '-chosen')
      call('HSET', STAGED .. item.key, item.field, item.default)
    end
  end
  for _, host in ipairs(call('HKEYS', OWNERS)) do
    if call('HEXISTS', agent_key(host), 'heard') == 0 then call('HDEL', OWNERS, host) end
  end
  for _, name in ipairs({ 'settings', 'baseline', 'observed', 'alert-conditions', 'probes' }) do
    call('UNLINK', CONTROL .. name)
  end
  call('HSET', CONTROL .. 'alerting', 'revision', id, 'rows-version', id)
  call('HDEL', cluster, 'drill')
end
