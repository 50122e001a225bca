-- Per-host and global quotas (docs/operations/limits.md). The limits in effect
-- are one string in the cluster hash, which every call reads anyway. netq_tend writes it every second;
-- without it nothing is limited. Usage is tracked in this library's memory on the master, so a batch needs no
-- extra command (keeping it in the agent's hash cost 9 of 28 us). Row counts come from the replies to HSET
-- and HDEL. Reading the size of a replaced row would double the cost, so `size` is an upper bound: the last
-- measurement plus everything received since. Some hosts are measured every second, those near a limit first.
-- The result is saved in the agent's hash, for the next master and for readers.

-- The retry delay for limits that waiting alone does not lift.
local RETRY_MS = 5000
local MAX_TABLE_NAME_BYTES = 40
local TABLES = { @TABLES@ }
-- A sample of 100 rows can miss rows above LARGE_ROW_BYTES, so a table that received one is measured in full.
local LARGE_ROW_BYTES = 8192

-- The rest is in a block, because Lua allows only 200 locals in scope.
local get_quotas
local reset_usage
local load_usage
local find_exceeded_limit
local find_room
local estimate_memory
local queue_measurement
local find_exceeded_size
local find_exceeded_total
local charge_batch
local charge_full_sync
local limited_error
local check_new_host_limits
local count_new_host
local read_history_days
local keep_audit_days
do

-- Both token buckets hold one minute's allowance, because a full sync arrives as a burst.
local BURST_MS = 60000
-- Caps how long a host is throttled for exceeding its fair share of the log before memory ran low.
local MAX_DEBT_MS = 120000
-- A rejection within this time of the previous one continues the same throttling period.
local THROTTLE_PERIOD_MS = 60000
-- Hosts measured per call (queued ones, plus a random selection), and rows sampled per table.
local MAX_QUEUED_MEASUREMENTS = 40
local RANDOM_MEASUREMENTS = 10
local SAMPLED_ROWS = 100
-- Above this many rows, a table is measured in full for only one host per call.
local SMALL_TABLE_ROWS = 1000
-- After this long without netq_tend, this server was not the master and its usage data is outdated.
local USAGE_EXPIRY_MS = 5000
-- A smaller backward clock step is ignored: it delays hosts by no more than this.
local CLOCK_STEP_MS = 1000
-- Ending a full sync scans all rows of a table and may delete them, which blocks the master for up to a
-- second at the row limit. Several in a row would trigger a failover. So once hosts above LARGE_HOST_ROWS
-- have used up the time budget, further ones wait until the master has been free for twice the time spent.
-- The time is the larger of the measured duration and an estimate from the per-row costs on an idle machine.
local LARGE_HOST_ROWS = 1000
local SYNC_BUDGET_MS = 1000
local MAX_SYNC_REST_MS = 10000
local SCAN_US_PER_ROW = 0.5
local DELETE_US_PER_ROW = 4
local NO_LIMIT = 2 ^ 50
local TOTALS = DATA .. 'totals'

-- Since the last netq_tend: bytes of log and statistics, and rejected new hosts with the latest reason.
local counters = { logged = 0, sampled = 0, refused = 0 }
-- Usage by host: rows, size, tables ("link route "), when its two buckets will be full again
-- (changes_full_at, pace_full_at), and the set of tables that received a large row (large_row_tables).
-- `sizes` has the last measurement by table, and `is_measured` is set until the next change. `kept_rows` and
-- `kept_size` are the part that given-up tables have (given-up-tables.lua).
local usage_by_host = {}
-- The set of hosts to measure.
local to_measure = {}
-- When each new-host bucket will be full again.
local arrivals_full_at = {}
local last_tend_at = 0
-- The end of the rest period after full syncs.
local sync_rest_until = 0
local last_clock = 0
-- The unaccepted hosts as of the last netq_tend: their set, their number and an upper bound of their size.
local unaccepted = { hosts = {}, count = 0, size = 0 }

local limits_text
local limits
local function parse_limits(cluster)
  local text = cluster[5] or ''
  if text ~= limits_text then
    limits_text, limits = text, {}
    for name, amount in string.gmatch(text, '(%a+)=(%d+)') do limits[name] = tonumber(amount) end
    limits.unaccepted = { rows = limits.rows, tables = limits.tables, changes = limits.changes, shared = limits.shared,
      bytes = limits.unacceptedbytes or limits.bytes, fair = limits.unacceptedfair or limits.fair }
    limits.unaccepted.pace, limits.shared = limits.pace and limits.unaccepted.fair, nil
  end
  return limits
end

-- Unaccepted hosts have their own shares of the memory and of the log.
function get_quotas(cluster, host)
  local quotas = parse_limits(cluster)
  return unaccepted.hosts[host] and quotas.unaccepted or quotas
end

-- A token bucket is stored as the time at which it will be full again. Returns that time after a withdrawal.
local function spend(full_at, now, amount, rate)
  return max(full_at, now) + amount * 1000 / rate
end

-- Resets the usage data of one host, or of all hosts if `host` is nil.
function reset_usage(host)
  if host then usage_by_host[host] = nil else usage_by_host, arrivals_full_at, sync_rest_until = {}, {}, 0 end
end

-- Resets usage if the clock stepped back. Otherwise a step of one hour would throttle every host for an hour.
local function check_clock_step(now)
  if now < last_clock - CLOCK_STEP_MS then reset_usage() end
  last_clock = now
end

-- Returns a host's usage. On its first call to this master, starts from the last saved measurement.
function load_usage(host, now)
  check_clock_step(now)
  local usage = usage_by_host[host]
  if usage then return usage end
  local fields = call('HMGET', agent_key(host), 'rows', 'size', 'tables')
  usage = { rows = tonumber(fields[1] or 0), size = tonumber(fields[2] or 0), tables = fields[3] or '',
    changes_full_at = 0, pace_full_at = 0, large_row_tables = {}, sizes = {}, kept_rows = 0, kept_size = 0 }
  usage_by_host[host], to_measure[host] = usage, true
  return usage
end

-- Counts the rows that a batch would add. Only called near the limit, because it reads from Redis.
local function count_new_rows(host, changes)
  local keys_by_table = {}
  local new = 0
  for i = 1, #changes, 4 do
    local op = changes[i]
    local tbl = changes[i + 1]
    local key = changes[i + 2]
    if op == 'P' or op == 'S' then
      local keys = keys_by_table[tbl] or {}
      keys_by_table[tbl] = keys
      if not keys[key] then
        keys[key] = true
        keys[#keys + 1] = key
      end
    end
  end
  for tbl, keys in pairs(keys_by_table) do
    for _, stored in ipairs(call('HMGET', DATA .. 's:' .. tbl .. ':' .. host, unpack(keys))) do
      if not stored then new = new + 1 end
    end
  end
  return new
end

-- Returns the table names that are not in `known` ("link route "), in the same format, and their count.
local function find_new_tables(known, names)
  local new = ''
  local n = 0
  for name in pairs(names) do
    if not find(' ' .. known, ' ' .. name .. ' ', 1, true) then new, n = new .. name .. ' ', n + 1 end
  end
  return new, n
end

-- Returns the code and value of the limit of rates or tables that a batch would exceed, and the retry delay
-- in ms; nil if none.
function find_exceeded_limit(writer, batch)
  local quotas = writer.quotas
  local usage = writer.usage
  local now = writer.now
  if quotas.changes and usage.changes_full_at - now > BURST_MS then
    return 'changes', quotas.changes, usage.changes_full_at - now - BURST_MS
  end
  -- A batch whose lines were all dropped writes nothing to the log.
  if quotas.pace and batch.lines ~= 0 and usage.pace_full_at - now > BURST_MS then
    return 'pace', quotas.pace, usage.pace_full_at - now - BURST_MS
  end
  if quotas.rows and batch.ends_sync and usage.rows > LARGE_HOST_ROWS and sync_rest_until - now > SYNC_BUDGET_MS then
    return 'readings', LARGE_HOST_ROWS, sync_rest_until - now - SYNC_BUDGET_MS
  end
  if batch.puts == 0 and not batch.begins_sync then return end
  local new, n = find_new_tables(usage.tables, batch.tables)
  if n > 0 then
    if quotas.tables and n + select(2, string.gsub(usage.tables, ' ', '')) > quotas.tables then
      return 'tables', quotas.tables, RETRY_MS
    end
    usage.tables = usage.tables .. new
    call('HSET', writer.key, 'tables', usage.tables)
  end
end

-- Returns the memory that a host's rows may take, with the code and value of the limit that decides it. Above
-- the shared quota of unaccepted hosts only the large ones are limited, so that one does not stop the rest.
local function find_memory_quota(writer)
  local quotas = writer.quotas
  local bytes = quotas.bytes or NO_LIMIT
  local share = quotas.shared
    and max(quotas.shared / unaccepted.count, quotas.shared - unaccepted.size + writer.usage.size)
  if share and share < bytes then return share, 'shared', quotas.shared end
  return bytes, 'bytes', bytes
end

-- Returns the rows and the memory that a host's current tables leave free, and the limit on the memory.
function find_room(writer)
  local usage = writer.usage
  local bytes, code, limit = find_memory_quota(writer)
  if not usage.is_measured then to_measure[writer.host] = true end
  return (writer.quotas.rows or NO_LIMIT) - usage.rows + usage.kept_rows, bytes - usage.size + usage.kept_size,
    code, limit
end

-- Returns the code and value of the limit of rows or memory that a batch would exceed, if any. `exempt_rows`
-- and `exempt_size` are the part of the host's usage that does not count.
function find_exceeded_size(writer, batch, exempt_rows, exempt_size)
  local max_rows = writer.quotas.rows
  local rows = writer.usage.rows - exempt_rows
  if max_rows and rows + batch.puts > max_rows and rows + count_new_rows(writer.host, batch.changes) > max_rows then
    to_measure[writer.host] = true
    return 'rows', max_rows
  end
  local size = writer.usage.size - exempt_size + batch.bytes
  local bytes, code, limit = find_memory_quota(writer)
  if 2 * size > bytes then to_measure[writer.host] = true end
  if size > bytes then return code, limit end
end

-- At twice their shared quota all unaccepted hosts wait. Returns the same as find_exceeded_limit.
function find_exceeded_total(writer, batch)
  local shared = writer.quotas.shared
  if not shared or unaccepted.size + batch.bytes <= shared then return end
  to_measure[writer.host] = true
  if unaccepted.size > 2 * shared then return 'shared', shared, RETRY_MS end
end

-- Charges an applied batch to its host. `work` is in the units of MAX_WORK (batch.lua), and `added` is the
-- net number of rows added.
function charge_batch(writer, batch, bytes, work, added, logged, sampled)
  local quotas = writer.quotas
  local usage = writer.usage
  if quotas.changes then usage.changes_full_at = spend(usage.changes_full_at, writer.now, work, quotas.changes) end
  -- Charge even while memory is plentiful, so that the heaviest writers are throttled first when it runs low.
  -- The rows of a given-up table were charged when they came, and their deletion must not delay the others.
  if quotas.fair and not (batch.ends_resync or batch.deletes_kept) then
    usage.pace_full_at = min(spend(usage.pace_full_at, writer.now, logged + sampled, quotas.fair),
      writer.now + BURST_MS + MAX_DEBT_MS)
  end
  usage.rows = max(0, usage.rows + added)
  if batch.puts > 0 or added ~= 0 then usage.is_measured = false end
  if batch.puts > 0 then usage.size = usage.size + bytes end
  if batch.puts > 0 and quotas.shared then unaccepted.size = unaccepted.size + bytes end
  if batch.large_row_tables then
    for name in pairs(batch.large_row_tables) do usage.large_row_tables[name] = true end
  end
  counters.logged, counters.sampled = counters.logged + logged, counters.sampled + sampled
end

-- Charges the time spent on ending a full sync.
function charge_full_sync(started, scanned, added)
  if scanned <= LARGE_HOST_ROWS then return end
  local now = now_ms()
  local duration = max(now - started, (scanned * SCAN_US_PER_ROW - min(0, added) * DELETE_US_PER_ROW) / 1000)
  -- Redis 8 and Valkey freeze TIME during a function, so there the end is estimated too.
  local ended = now > started and now or started + duration
  sync_rest_until = min(max(sync_rest_until, ended) + 2 * duration, now + MAX_SYNC_REST_MS)
end

-- Returns the LIMITED error for a batch, and records it for operators unless the wait is brief. The agent
-- keeps the batch and retries.
function limited_error(writer, code, limit, wait, is_brief)
  if not is_brief then
    local key = agent_key(writer.host)
    local previous_code, first, last = match(call('HGET', key, 'limited') or '', '^(%l+) %d+ (%d+) (%d+)$')
    if previous_code ~= code or writer.now - last > THROTTLE_PERIOD_MS then first = int(writer.now) end
    call('HSET', key, 'limited', code .. ' ' .. int(limit) .. ' ' .. first .. ' ' .. int(writer.now))
  end
  return redis.error_reply(format('LIMITED %s %d %d this host has reached a limit', code, limit, max(1, wait)))
end

-- Returns a LIMITED error if a new host must retry later, or nil. This stops a client from flooding the host
-- list with fake names. `kind` is accepted, unaccepted or device. Unaccepted hosts are counted separately.
function check_new_host_limits(cluster, now, kind)
  check_clock_step(now)
  local quotas = parse_limits(cluster)
  local hosts = call('HLEN', UNACCEPTED)
  if kind ~= 'unaccepted' then hosts = (call('HGET', TOTALS, 'hosts') or 0) - hosts end
  local code = quotas.hosts and hosts >= quotas.hosts and 'hosts'
    or kind ~= 'device' and quotas.arrivals
    and spend(arrivals_full_at[kind] or 0, now, 60, quotas.arrivals) - now > BURST_MS and 'arrivals'
  if not code then return end
  counters.refused, counters.last_rejection = counters.refused + 1, code .. ' ' .. int(now)
  return redis.error_reply(format('LIMITED %s %d %d new hosts are not being accepted now', code, quotas[code], RETRY_MS))
end

-- Counts a newly admitted host. Agents that are pending approval do not count.
function count_new_host(cluster, now, kind)
  local quotas = parse_limits(cluster)
  if quotas.arrivals then arrivals_full_at[kind] = spend(arrivals_full_at[kind] or 0, now, 60, quotas.arrivals) end
  call('HSET', TOTALS, 'hosts', int((call('HGET', TOTALS, 'hosts') or 0) + 1))
end

function queue_measurement(host)
  to_measure[host] = true
end

-- An upper bound. `bytes` counts the keys and the text of the rows.
function estimate_memory(rows, bytes)
  return @ROW_MEMORY_FACTOR@ * bytes + @ROW_OVERHEAD_BYTES@ * rows
end

-- Gives each given-up table a `scale`, once: the measured memory of its kept rows, in thousandths of their
-- estimate. Both are sampled, so a tenth is taken off, unless the table has just come back and did not fit.
local function scale_given_up(host, text, sizes)
  local given_up = decode(text)
  local has_changed = false
  for name, entry in pairs(given_up.tables) do
    if not entry.scale and not entry.rows then
      local state = DATA .. 's:' .. name .. ':' .. host
      entry.scale = 1000
      has_changed = true
      -- The compact encoding of a small table says nothing about a large one.
      if sizes[name] and call('OBJECT', 'ENCODING', state) == 'hashtable' then
        local row_memory = sizes[name] / call('HLEN', state)
        -- About a mebibyte at most, because many hosts may give up a table at once.
        local sample = call('HRANDFIELD', state, int(min(1000, math.ceil(2 ^ 20 / row_memory))), 'WITHVALUES')
        local bytes = 0
        -- The estimate is for the rows as the agent sends them.
        for i = 1, #sample, 2 do bytes = bytes + #sample[i] + #strip_timestamps(sample[i + 1]) end
        local ratio = row_memory / estimate_memory(1, 2 * bytes / #sample)
        entry.scale = min(1000, math.ceil((entry.has_misfit and 1000 or 900) * ratio))
      end
    end
  end
  if has_changed then call('HSET', agent_key(host), 'given-up', cjson.encode(given_up)) end
end

-- Measures a host's row count and memory use.
local function measure(host)
  local key = agent_key(host)
  local fields = call('HMGET', key, 'id', 'tables', 'rows', 'size', 'given-up')
  if not fields[1] then return end
  local names = {}
  local rows = 0
  local size = 0
  local sizes = {}
  for _, name in ipairs(TABLES) do names[name] = true end
  for name in string.gmatch(fields[2] or '', '%S+') do names[name] = true end
  for name in pairs(names) do
    local state = DATA .. 's:' .. name .. ':' .. host
    local n = call('HLEN', state)
    if n > 0 then
      local has_large_row = usage_by_host[host] and usage_by_host[host].large_row_tables[name]
      if has_large_row and n > SMALL_TABLE_ROWS then
        -- Another host already had this call's full measurement. Keep the estimate, which is an upper bound.
        if (counters.fully_measured_host or host) ~= host then return end
        counters.fully_measured_host = host
      end
      rows = rows + n
      sizes[name] = (call('MEMORY', 'USAGE', state, 'SAMPLES', has_large_row and 0 or SAMPLED_ROWS) or 0)
        + (call('MEMORY', 'USAGE', DATA .. 'sync:' .. name .. ':' .. host, 'SAMPLES', SAMPLED_ROWS) or 0)
      size = size + sizes[name]
    end
  end
  if fields[5] then scale_given_up(host, fields[5], sizes) end
  local usage = usage_by_host[host]
  if usage then
    usage.rows, usage.size, usage.sizes = rows, size, sizes
    usage.is_measured, usage.waiting_since = true, nil
  end
  if fields[3] ~= int(rows) or fields[4] ~= int(size) then call('HSET', key, 'rows', int(rows), 'size', int(size)) end
end

local function count_unaccepted(now)
  unaccepted = { hosts = {}, count = 0, size = 0 }
  for _, host in ipairs(call('HKEYS', UNACCEPTED)) do
    unaccepted.hosts[host], unaccepted.count = true, unaccepted.count + 1
    unaccepted.size = unaccepted.size + load_usage(host, now).size
  end
end

-- netq_tend limits
-- Called every second by the master's cts-auth. Activates the limits ("rows=100 changes=50 ...") and measures
-- hosts. Returns the bytes written to the log and to the statistics since the last call, the number of hosts,
-- and how many of those are unaccepted.
local function tend(_, args)
  local hosts = call('SCARD', DATA .. 'hosts')
  local now = now_ms()
  if now - last_tend_at > USAGE_EXPIRY_MS then reset_usage() end
  last_tend_at = now
  if call('HGET', CONTROL .. 'cluster', 'limits') ~= args[1] then
    call('HSET', CONTROL .. 'cluster', 'limits', args[1])
  end
  -- Refill a bucket when its limit changes, so that raising a limit takes effect immediately.
  local old_limits = limits or {}
  local new_limits = parse_limits({ false, false, false, false, args[1] })
  if old_limits.arrivals ~= new_limits.arrivals then arrivals_full_at = {} end
  if old_limits.changes ~= new_limits.changes then
    for _, usage in pairs(usage_by_host) do usage.changes_full_at = 0 end
  end
  call('HSET', TOTALS, 'hosts', int(hosts))
  if counters.refused > 0 then
    local refused = tonumber(call('HGET', TOTALS, 'refused') or 0)
    call('HSET', TOTALS, 'refused', int(refused + counters.refused), 'late', counters.last_rejection)
  end
  local n = 0
  -- A host whose batch waits for its measurement goes first, because after a failover all hosts are queued.
  for host in pairs(to_measure) do
    if n < MAX_QUEUED_MEASUREMENTS and usage_by_host[host] and usage_by_host[host].waiting_since then
      n = n + 1
      measure(host)
      to_measure[host] = nil
    end
  end
  for host in pairs(to_measure) do
    n = n + 1
    if n > MAX_QUEUED_MEASUREMENTS then break end
    measure(host)
    to_measure[host] = nil
  end
  for _, host in ipairs(call('SRANDMEMBER', DATA .. 'hosts', RANDOM_MEASUREMENTS)) do measure(host) end
  count_unaccepted(now)
  local reply = { int(counters.logged), int(counters.sampled), int(hosts), int(unaccepted.count) }
  counters = { logged = 0, sampled = 0, refused = 0 }
  return reply
end

-- `control` is the prefix of the current or of the staged control keys.
function read_history_days(control)
  return tonumber(call('HGET', control .. 'limits', 'past-days') or @HISTORY_DAYS@)
end

-- Until the limit audit-days is stored, it equals the history's retention. Whatever changes that retention
-- calls this afterward with the previous one, so that a shorter history never shortens the audit log.
function keep_audit_days(days)
  if days > read_history_days(CONTROL) then call('HSETNX', CONTROL .. 'limits', 'audit-days', int(days)) end
end

register_for_servers('netq_tend', tend, 'allow-oom')

end
