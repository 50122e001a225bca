-- Applies the agents' batches. src/store/lua/README.md describes the format.

-- The master is blocked while it applies batches, so a call starts no further batch after MAX_WORK units. A
-- line, a row scanned at the end of a full sync, and a KiB of payload are one unit each.
local MAX_PAYLOAD_BYTES = 1024 * 1024
local MAX_WORK = 2000

-- Collects the log entry of a batch: `parts` are the pieces of its text, and `previous` has the previous row
-- by line number, for tables that produce events. Pieces are joined once, because Lua hashes every new
-- string.
local function log_line(entry, prefix, key, row, old)
  entry.lines = entry.lines + 1
  if old then
    local previous_row = strip_timestamps(old)
    entry.previous_bytes = entry.previous_bytes + #previous_row
    -- Cap the previous rows: a ten-byte line can delete a 1 MB row, so one entry could otherwise reach 1 GB.
    if entry.previous_bytes <= MAX_PAYLOAD_BYTES then
      entry.previous = entry.previous or {}
      entry.previous[entry.lines] = previous_row
    end
  end
  local parts = entry.parts
  local n = entry.part_count
  if not parts then return end
  -- A prefix starts with the newline that ends the line before.
  parts[n + 1], parts[n + 2] = n == 0 and sub(prefix, 2) or prefix, key
  if row then parts[n + 3], parts[n + 4] = '\t', row end
  entry.part_count = n + (row and 4 or 2)
end

-- Logs a deletion for every row missing from a full sync.
local function log_missing(entry, t, missing)
  -- Read previous rows in small groups, because each may be a megabyte.
  local step = t.has_events and 100 or MAX_UNPACK_ARGS
  local prefix = '\nD\t' .. t.name .. '\t'
  for from = 1, #missing, step do
    local to = min(from + step - 1, #missing)
    if t.has_events and entry.previous_bytes <= MAX_PAYLOAD_BYTES then
      for i, old in ipairs(call('HMGET', t.state, unpack(missing, from, to))) do
        log_line(entry, prefix, missing[from + i - 1], nil, old)
      end
    else
      -- In bulk, because this can be all of a host's rows and blocks the master.
      log_line(entry, prefix, concat(missing, prefix, from, to))
      entry.lines = entry.lines + to - from
    end
  end
end

-- Returns one line for each line of the entry, with its previous row or empty; nil if there are no such rows.
local function format_previous_rows(entry)
  local previous = entry.previous
  if not previous then return nil end
  local lines = {}
  for i = 1, entry.lines do lines[i] = previous[i] or '' end
  return concat(lines, '\n')
end

local function begin_sync(writer, t)
  local syncs_key = DATA .. 'reading:' .. writer.host
  flush_table(t)
  call('DEL', t.sync)
  call('HSET', writer.key, 'initialized', writer.now_text)
  -- A sync into an empty table can leave nothing to delete, so it need not be tracked. That is every table of
  -- a new host.
  t.is_syncing = call('HLEN', t.state) > 0 or nil
  call(t.is_syncing and 'SADD' or 'SREM', syncs_key, t.name)
  writer.active_syncs[t.name] = t.is_syncing
end

-- Deletes the rows that a full sync did not list, and returns the number of rows that it had to consider.
local function end_sync(writer, t, entry)
  -- Only a complete full sync may delete rows.
  if call('SREM', DATA .. 'reading:' .. writer.host, t.name) == 0 then return 0 end
  flush_table(t)
  local missing, stored = find_missing_keys(t)
  log_missing(entry, t, missing)
  t.deletes = missing
  if t.rows then for _, key in ipairs(missing) do t.rows[key] = false end end
  call('DEL', t.sync)
  t.is_syncing, writer.active_syncs[t.name] = false, nil
  return stored
end

-- A gap may have lost rows of a full sync in progress, whose end must then not delete them.
local function abort_syncs(writer, tables)
  for name in pairs(writer.active_syncs) do call('DEL', DATA .. 'sync:' .. name .. ':' .. writer.host) end
  writer.active_syncs = {}
  call('DEL', DATA .. 'reading:' .. writer.host)
  for _, t in pairs(tables) do t.is_syncing, t.synced_keys = false, {} end
end

-- Applies a parsed batch to the state. Returns the text to log; the previous rows, if any; the samples, if
-- any, which are not state; the number of rows scanned at the end of a full sync; and the net number of rows
-- added.
local function apply_changes(writer, payload, batch, changed)
  local stamp = writer.now_text .. ' ' .. changed .. ' '
  local changes = batch.changes
  local tables = {}
  local scanned = 0
  local entry = { lines = 0, previous_bytes = 0, part_count = 0, parts = not batch.verbatim and {} }
  local t
  local name
  local rows
  local has_events
  local put_prefix
  local samples
  for i = 1, 4 * batch.lines, 4 do
    local op = changes[i]
    local tbl = changes[i + 1]
    local key = changes[i + 2]
    local row = changes[i + 3]
    if op == 'A' then
      samples = samples or {}
      samples[#samples + 1] = key .. '\t' .. row
    elseif op == 'G' then
      abort_syncs(writer, tables)
      record_loss(writer, row, tonumber(changed))
      log_line(entry, '\n', row)
    else
      if tbl ~= name then
        t = tables[tbl] or open_table(writer, tbl, batch)
        tables[tbl], name, rows, has_events = t, tbl, t.rows, t.has_events
        put_prefix = entry.parts and '\nP\t' .. tbl .. '\t'
      end
      if op == 'P' or op == 'S' then
        local old = rows and rows[key]
        if op == 'P' or not old or strip_timestamps(old) ~= row then
          if put_prefix or has_events then log_line(entry, put_prefix, key, row, has_events and old)
          else entry.lines = entry.lines + 1 end
          if t.deletes[1] then flush_table(t) end
          local stored = stamp .. row
          local puts = t.puts
          local n = t.put_count
          puts[n + 1], puts[n + 2], t.put_count = key, stored, n + 2
          if rows then rows[key] = stored end
        end
        -- A row put during a full sync exists, even if the sync did not list it. This must follow the flush
        -- of pending deletions, which would remove the key from the set.
        if t.is_syncing then t.synced_keys[#t.synced_keys + 1] = key end
      elseif op == 'D' then
        log_line(entry, entry.parts and '\nD\t' .. tbl .. '\t', key, nil, has_events and rows[key])
        delete(t, key)
      elseif op == 'B' then
        begin_sync(writer, t)
      else
        scanned = scanned + end_sync(writer, t, entry)
        record_repair(writer)
      end
    end
  end
  local added = 0
  for _, other in pairs(tables) do
    flush_table(other)
    added = added + other.added
  end
  return entry.parts and concat(entry.parts) or payload, format_previous_rows(entry), samples, scanned, added
end

-- Appends a batch's samples to the statistics stream, and returns the bytes written.
local function append_samples(host, samples, time, now)
  if not samples then return 0 end
  time = clamp_sample_time(time, now)
  local text = concat(samples, '\n')
  local id = call('XADD', DATA .. 'stats', '*', 'h', host, 't', int(time), 'd', text)
  index_interface_sample(host, id, time, #samples)
  return #host + #text + ENTRY_OVERHEAD_BYTES
end

-- Loads the state of a host's writer, or returns nil and the error reply if `session` may not write.
local function open_writer(name, session)
  local host = canonical_host(name)
  if not host then return nil, refused_error('invalid hostname') end
  local key = agent_key(host)
  local fields = call('HMGET', key, 'session', 'mark', 'shift', 'complete', 'given-up')
  if fields[1] ~= session then return nil, foreign_error(host) end
  local cluster = read_cluster()
  local fence_error = check_fence(cluster)
  if fence_error then return nil, fence_error end
  local last_seq = tonumber(fields[2] or 0)
  local shift = tonumber(fields[3] or 0)
  -- The tables with a full sync in progress.
  local active_syncs = {}
  for _, tbl in ipairs(call('SMEMBERS', DATA .. 'reading:' .. host)) do active_syncs[tbl] = true end
  local now = now_ms()
  local writer = { host = host, key = key, last_seq = last_seq, shift = shift, cluster = cluster, now = now,
    now_text = int(now), work = 0, applied = 0, quotas = get_quotas(cluster, host), usage = load_usage(host, now),
    active_syncs = active_syncs, tables = {}, complete = tonumber(fields[4] or '') }
  load_given_up(writer, fields[5])
  return writer
end

-- Applies a batch atomically if it follows the last applied one. Returns OK; KNOWN (already applied); GAP
-- (does not follow); LIMITED with the limit's code, its value, the retry delay and whether that is too brief
-- to be reported; or nil and the problem.
local function apply_batch(writer, prev_text, seq_text, time_text, payload, resent)
  local prev = parse_uint(prev_text)
  local seq = parse_uint(seq_text)
  local agent_time = parse_uint(time_text)
  if not prev or not seq or prev >= seq or not agent_time then
    return nil, 'invalid sequence numbers or timestamp'
  end
  if not payload or #payload > MAX_PAYLOAD_BYTES then return nil, 'the batch is larger than 1 MiB' end
  writer.work = writer.work + 1
  if seq <= writer.last_seq then return 'KNOWN' end
  if prev ~= writer.last_seq then return 'GAP' end
  local whole, problem = parse_batch(payload)
  if not whole then return nil, problem end
  if not is_next_batch(prev, seq, whole) then
    return nil, 'the batch skips sequence numbers without a valid gap record'
  end
  local now = writer.now
  local time = to_master_time(agent_time, writer.shift, writer.now)
  -- Clamp the change time: it cannot precede the epoch or follow the time of receipt.
  local changed = time >= now and writer.now_text or int(max(0, time))
  -- This comes first, so that a rate limit cannot keep a host from giving up the table that exceeds it.
  local batch, size_code, size_limit, size_wait, is_brief = fit_batch(writer, whole, tonumber(changed))
  local code, limit, wait = find_exceeded_limit(writer, batch)
  -- A brief wait to end a full sync needs no operator attention.
  if code then return 'LIMITED', code, limit, wait, code == 'readings' end
  if size_code then return 'LIMITED', size_code, size_limit, size_wait, is_brief end
  local text, previous_rows, samples, scanned, added = apply_changes(writer, payload, batch, changed)
  writer.complete = min(now, max(writer.complete or 0, tonumber(changed)))
  charge_full_sync(writer.now, scanned, added)
  local logged = log_changes(writer.host, prev_text, seq_text, time_text, text, previous_rows, resent, changed)
  local sampled = append_samples(writer.host, samples, time, now)
  local work = whole.lines + scanned + #payload / 1024
  charge_batch(writer, batch, batch.bytes, work, added, logged, sampled)
  if batch.resyncs then save_resyncs(writer, batch) end
  writer.last_seq, writer.applied, writer.work = seq, writer.applied + 1, writer.work + work
  return 'OK'
end

-- Saves the last applied sequence number.
local function save_last_seq(writer)
  if writer.applied == 0 then return end
  call('HSET', writer.key, 'mark', int(writer.last_seq), 'seen', writer.now_text, 'heard', writer.cluster[7] or '',
    'complete', int(writer.complete))
  call('INCRBY', DATA .. 'applied', int(writer.applied))
end

-- netq_push host session [prev seq agent-time "resent"|"" payload]...
-- Applies batches in order, each atomically, until one fails or the work limit is reached. The agent resends
-- everything after the returned sequence number. Returns {status, last applied sequence number, ...}, where
-- status is OK, GAP (the next batch does not follow) or REFUSED (the next batch is malformed; its number and
-- the reason are appended). With OK, the thirteenth element lists the tables that are given up, if any.
-- Errors: LIMITED code limit ms (the first batch would exceed a limit, and none was applied); FOREIGN
-- (another session now writes for this host).
local function push(_, args)
  local writer, error_reply = open_writer(args[1], args[2])
  if not writer then return error_reply end
  local reply
  local function apply_all()
    for i = 3, #args, 5 do
      if writer.work >= MAX_WORK then return end
      local resent = args[i + 3] ~= '' and 'resent' or nil
      local status, problem, limit, wait, is_brief =
        apply_batch(writer, args[i], args[i + 1], args[i + 2], args[i + 4], resent)
      if status == 'LIMITED' then
        -- Acknowledge the earlier batches. The next call starts with this one and gets the error.
        if writer.applied == 0 then reply = limited_error(writer, problem, limit, wait, is_brief) end
        return
      elseif status == 'GAP' then
        reply = build_reply('GAP', writer.last_seq, writer.cluster)
        return
      elseif not status then
        reply = build_reply('REFUSED', writer.last_seq, writer.cluster)
        reply[6], reply[7] = args[i + 1] or '', problem
        return
      end
    end
  end
  -- Save the sequence number even after a runtime error, so that it covers everything that was applied.
  local ok, failure = pcall(apply_all)
  save_last_seq(writer)
  if not ok then error(failure) end
  return reply or add_given_up_reply(build_reply('OK', writer.last_seq, writer.cluster), writer)
end

register('netq_push', push)
