-- Renames a host at its agent's request (admission.lua). Called by cts-auth on the master. It shares a block
-- with baseline.lua and decommission.lua.

local MAX_ENTRY_LINES = 500
local MAX_ROW_ENTRY_BYTES = 262144

-- Returns a host followed by its tables, as remove_host takes them.
local function list_host_tables(host)
  local list = { host }
  local names = {}
  for _, name in ipairs(TABLES) do names[name] = true end
  for name in string.gmatch(call('HGET', agent_key(host), 'tables') or '', '%S+') do names[name] = true end
  for name in pairs(names) do list[#list + 1] = name end
  return list
end

local function move_key(prefix, from, to)
  if call('EXISTS', prefix .. from) == 1 then call('RENAME', prefix .. from, prefix .. to) end
end

-- Logs a table under the host's last sequence number, for the history and the other readers of the log.
local function log_table(host, tbl, seq, now)
  local stored = call('HGETALL', DATA .. 's:' .. tbl .. ':' .. host)
  local lines = {}
  local bytes = 0
  for i = 1, #stored, 2 do
    lines[#lines + 1] = 'P\t' .. tbl .. '\t' .. stored[i] .. '\t' .. strip_timestamps(stored[i + 1])
    bytes = bytes + #lines[#lines]
    if i + 1 == #stored or #lines == MAX_ENTRY_LINES or bytes + #stored[i + 3] > MAX_ROW_ENTRY_BYTES then
      log_changes(host, seq, seq, now, concat(lines, '\n'))
      lines, bytes = {}, 0
    end
  end
end

-- The assigner gives the edited assignments a new version at its next run.
local function move_probes(from, to)
  local key = CONTROL .. 'probes'
  local field = '"targetHostname":"'
  local stored = call('HGETALL', key)
  local pattern = field .. string.gsub(from, '%p', '%%%0') .. '"'
  for i = 1, #stored, 2 do
    local text, count = string.gsub(stored[i + 1], pattern, field .. to .. '"')
    if count > 0 or stored[i] == from then call('HSET', key, stored[i] == from and to or stored[i], text) end
  end
  call('HDEL', key, from)
end

-- netq_rename from to labels-based-on labels-revision labels-text baseline-based-on [key row]...
-- Moves a host's agent, rows, samples and probes, and stores the labels and the baseline edit that go with
-- that, all at once. An empty labels-text, or no rows, changes nothing there. Returns OK, or STALE without a
-- change if the request, either host, the labels or the baseline changed since the caller read them.
local function move_host(keys, args)
  local from = args[1]
  local to = args[2]
  local now = int(now_ms())
  local wanted, since, digest = match(call('HGET', RENAMES, from) or '', '^(%S+) (%d+) %d+ (%x+)$')
  local id, seen, seq = unpack(call('HMGET', agent_key(from), 'id', 'seen', 'mark'))
  local owner = call('HGET', OWNERS, to)
  local fields = call('HMGET', agent_key(to), 'id', 'seen', 'heartbeat')
  local holder = { id = fields[1], seen = fields[2], heartbeat = fields[3] }
  -- After the wait, the agent reports as a new host, whose acknowledged rows the old ones must not replace.
  if wanted ~= to or abs(now - since) >= RENAME_WAIT_MS
    or not id or seen - since > 0 or check_fence(read_cluster())
    or (call('HGET', OWNERS, from) or digest) ~= digest
    or (owner or holder.id) and check_ownership(to, { id = id, digest = digest }, holder, owner, now_ms())
    or (call('HGET', CONTROL .. 'labels', 'revision') or '') ~= args[3] then
    return 'STALE'
  end
  local edit = {}
  for i = 6, #args do edit[i - 5] = args[i] end
  local outcome = #edit > 1 and edit_baseline(keys, edit) or 'OK'
  if outcome ~= 'OK' then return outcome end
  if args[5] ~= '' then call('HSET', CONTROL .. 'labels', 'revision', args[4], 'text', args[5]) end
  local mark = not is_accepted(to, digest) and call('HGET', UNACCEPTED, from)
  -- The agent had this name before, or was approved as the replacement of the node that had it.
  if holder.id then remove_host(list_host_tables(to), true) end
  local tables = list_host_tables(from)
  for _, kind in ipairs({ 'agent:', 'reading:', 'samples:' }) do move_key(DATA .. kind, from, to) end
  remove_host({ from }, true)
  for i = 2, #tables do
    for _, kind in ipairs({ 's:', 'sync:' }) do move_key(DATA .. kind .. tables[i] .. ':', from, to) end
    log_table(to, tables[i], seq or '0', now)
  end
  call('SADD', DATA .. 'hosts', to)
  call('HSET', OWNERS, to, digest)
  if mark then call('HSET', UNACCEPTED, to, mark) else call('HDEL', UNACCEPTED, to) end
  call('HSET', agent_key(to), 'former', from, 'renamed', now, 'seen', now, 'heard', read_cluster()[7] or '')
  call('HDEL', RENAMES, from)
  move_probes(from, to)
  -- The notifier reports the removal of any other status, which ends that incident.
  local observed = CONTROL .. 'observed'
  local status = 'agent\t' .. from .. '\t' .. from
  if call('HGET', observed, status) == '{"status":"Fresh"}' then call('HDEL', observed, status) end
  observe(keys, { 'agent', to, 'former name', '{"name":"' .. from .. '","at":' .. now .. '}' })
  return 'OK'
end

register_for_servers('netq_rename', move_host)
