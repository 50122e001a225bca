-- The baseline: what has worked, and so is expected to (protocol/checks/baseline.ts).

-- A larger edit is logged as several entries. A restore sends each as one argument, which Redis limits.
local MAX_ENTRY_BYTES = 1048576

local function log_lines(lines)
  local now = int(now_ms())
  local first = 1
  local bytes = 0
  for i = 1, #lines do
    bytes = bytes + #lines[i] + 1
    if i == #lines or bytes + #lines[i + 1] > MAX_ENTRY_BYTES then
      log_changes('cluster', '0', '0', now, concat(lines, '\n', first, i))
      first, bytes = i + 1, 0
    end
  end
end

-- netq_baseline based-on [key row]...
-- Applies an edit, and logs the rows that changed; an empty row is a deletion. Returns OK, or STALE without a
-- change unless `based-on` is the text of the revision row. Called by the master's notifier and cts-auth.
-- It works in a full store, because netqd bounds the baseline.
local function edit_baseline(_, args)
  local baseline = CONTROL .. 'baseline'
  local revision = ''
  -- Redis does not roll a function back, so everything is validated before the first write.
  for i = 2, #args, 2 do
    local key = args[i]
    local row = args[i + 1]
    if not row or not find(key, '^[^\t\n]+$') or find(row, '\t', 1, true) or find(row, '\n', 1, true) then
      return refused_error('the edit of the baseline has an invalid key or row')
    end
    if key == 'revision' then revision = row end
  end
  if revision == '' or revision == args[1] then return refused_error('the edit of the baseline has no new revision') end
  if (call('HGET', baseline, 'revision') or '') ~= args[1] then return 'STALE' end
  local lines = {}
  for i = 2, #args, 2 do
    local key = args[i]
    local row = args[i + 1]
    if row == '' then
      if call('HDEL', baseline, key) == 1 then lines[#lines + 1] = 'D\tbaseline\t' .. key end
    elseif call('HGET', baseline, key) ~= row then
      call('HSET', baseline, key, row)
      lines[#lines + 1] = 'P\tbaseline\t' .. key .. '\t' .. row
    end
  end
  log_lines(lines)
  return 'OK'
end

register_for_servers('netq_baseline', edit_baseline, 'allow-oom')
