-- Applies the agents' batches. docs/concepts/architecture.md describes the format.

-- The master is blocked while it applies batches, so a call starts no further batch after MAX_WORK units. A
-- line, a row scanned at the end of a full sync, and a KiB of payload are one unit each.
local MAX_PAYLOAD_BYTES = 1024 * 1024
local MAX_WORK = 2000

-- Applies parsed changes to the state. Returns the text to log; the previous row for each logged line ('' if
-- there is none, or the table produces no events); the samples, which are not state; the number of rows
-- scanned at the end of a full sync; and the net number of rows added.
local function apply_changes(host, payload, changes, stamp)
  local log_lines, previous_rows, samples, scanned, previous_bytes = {}, {}, {}, 0, 0
  local syncs_key = DATA .. 'reading:' .. host
  local tables = {}
  local t, current_name
  -- Records a line's previous row, and the line itself unless the payload is logged verbatim.
  local function log_line(old, op, tbl, key, row)
    local n = #previous_rows + 1
    local previous_row = strip_timestamps(old)
    previous_bytes = previous_bytes + #previous_row
    -- Cap the previous rows: a ten-byte line can delete a 1 MB row, so one entry could otherwise reach 1 GB.
    previous_rows[n] = previous_bytes <= MAX_PAYLOAD_BYTES and previous_row or ''
    if not changes.verbatim then log_lines[n] = concat({ op, tbl, key, row }, '\t') end
  end
  -- Records a deletion for every row missing from a full sync. That can be all of a host's rows and blocks
  -- the master, so it works in bulk: one at a time cost 6 us per row.
  local function log_missing(tbl, missing)
    local n, prefix = #previous_rows, 'D\t' .. tbl .. '\t'
    -- Read previous rows in small groups, because each may be a megabyte.
    local step = t.has_events and 100 or MAX_UNPACK_ARGS
    for from = 1, #missing, step do
      local to = min(from + step - 1, #missing)
      local stored = t.has_events and previous_bytes <= MAX_PAYLOAD_BYTES
        and call('HMGET', t.state, unpack(missing, from, to))
      for i = from, to do
        local previous_row = stored and strip_timestamps(stored[i - from + 1]) or ''
        previous_bytes = previous_bytes + #previous_row
        previous_rows[n + i], log_lines[n + i] = previous_bytes <= MAX_PAYLOAD_BYTES and previous_row or '',
          prefix .. missing[i]
      end
    end
  end
  for i = 1, #changes, 4 do
    local op, tbl, key, row = changes[i], changes[i + 1], changes[i + 2], changes[i + 3]
    if op == 'A' then
      samples[#samples + 1] = key .. '\t' .. row
    elseif op == 'G' then
      -- The gap may have lost rows of a full sync in progress, so abort it: its end must not delete them.
      for name in pairs(changes.active_syncs) do
        call('DEL', DATA .. 'sync:' .. name .. ':' .. host)
        changes.active_syncs[name] = nil
      end
      call('DEL', syncs_key)
      for _, other in pairs(tables) do other.is_syncing, other.synced_keys = false, {} end
      previous_rows[#previous_rows + 1] = ''
      log_lines[#previous_rows] = row
    else
      if tbl ~= current_name then
        t = tables[tbl]
        if not t then
          t = open_table(host, tbl, changes)
          tables[tbl] = t
        end
        current_name = tbl
      end
      if op == 'P' then
        log_line(t.has_events and t.rows[key], op, tbl, key, row)
        put(t, key, stamp .. row)
        -- A row put during a full sync exists, even if the sync did not list it.
        if t.is_syncing then t.synced_keys[#t.synced_keys + 1] = key end
      elseif op == 'D' then
        log_line(t.has_events and t.rows[key], op, tbl, key)
        delete(t, key)
      elseif op == 'B' then
        call('DEL', t.sync)
        call('SADD', syncs_key, tbl)
        call('HSET', agent_key(host), 'initialized', match(stamp, '^%d+'))
        t.is_syncing, t.synced_keys, changes.active_syncs[tbl] = true, {}, true
      elseif op == 'S' then
        if strip_timestamps(t.rows[key]) ~= row then
          log_line(t.has_events and t.rows[key], 'P', tbl, key, row)
          put(t, key, stamp .. row)
        end
        -- Must follow the put, which flushes pending deletions and would remove this key from the set.
        if t.is_syncing then t.synced_keys[#t.synced_keys + 1] = key end
      elseif call('SREM', syncs_key, tbl) == 1 then
        -- Only a complete full sync may delete rows.
        flush_table(t)
        local missing, stored = find_missing_keys(t)
        scanned = scanned + stored
        log_missing(tbl, missing)
        t.deletes = missing
        if t.rows then for _, missing_key in ipairs(missing) do t.rows[missing_key] = false end end
        call('DEL', t.sync)
        t.is_syncing, changes.active_syncs[tbl] = false, nil
      end
    end
  end
  local added = 0
  for _, other in pairs(tables) do
    flush_table(other)
    added = added + other.added
  end
  return changes.verbatim and payload or concat(log_lines, '\n'), previous_rows, samples, scanned, added
end

-- Appends a batch's samples to the statistics stream, and returns the bytes written. A time in the future
-- means that the agent's clock changed since its last heartbeat, so the time of receipt is used instead.
local function append_samples(host, samples, time, now)
  if #samples == 0 then return 0 end
  if time < 0 or time > now + SKEW_LIMIT_MS + SKEW_JITTER_MS then time = now end
  local text = concat(samples, '\n')
  call('XADD', DATA .. 'stats', '*', 'h', host, 't', int(time), 'd', text)
  return #host + #text + ENTRY_OVERHEAD_BYTES
end

-- Loads the state of a host's writer, or returns nil and the error reply if `session` may not write.
local function open_writer(name, session)
  local host = canonical_host(name)
  if not host then return nil, refused_error('invalid hostname') end
  local fields = call('HMGET', agent_key(host), 'session', 'mark', 'shift')
  if fields[1] ~= session then return nil, foreign_error(host) end
  local cluster = read_cluster()
  local fence_error = check_fence(cluster)
  if fence_error then return nil, fence_error end
  local last_seq, shift = tonumber(fields[2] or 0), tonumber(fields[3] or 0)
  -- The tables with a full sync in progress.
  local active_syncs = {}
  for _, tbl in ipairs(call('SMEMBERS', DATA .. 'reading:' .. host)) do active_syncs[tbl] = true end
  local now = now_ms()
  return { host = host, last_seq = last_seq, shift = shift, cluster = cluster, now = now, work = 0, applied = 0,
    usage = load_usage(host, now), active_syncs = active_syncs }
end

-- Applies a batch atomically if it follows the last applied one. Returns OK; KNOWN (already applied); GAP
-- (does not follow); LIMITED with the limit's code, its value and the retry delay; or nil and the problem.
local function apply_batch(writer, prev_text, seq_text, time_text, payload, resent)
  local prev, seq, agent_time = parse_uint(prev_text), parse_uint(seq_text), parse_uint(time_text)
  if not prev or not seq or prev >= seq or not agent_time then
    return nil, 'invalid sequence numbers or timestamp'
  end
  if not payload or #payload > MAX_PAYLOAD_BYTES then return nil, 'the batch is larger than 1 MiB' end
  writer.work = writer.work + 1
  if seq <= writer.last_seq then return 'KNOWN' end
  if prev ~= writer.last_seq then return 'GAP' end
  local changes, lines = parse_batch(payload)
  if not changes then return nil, lines end
  if not is_next_batch(prev, seq, changes, lines) then
    return nil, 'the batch skips sequence numbers without a valid gap record'
  end
  local code, limit, wait = find_exceeded_limit(writer, changes, #payload)
  if code then return 'LIMITED', code, limit, wait end
  changes.active_syncs = writer.active_syncs
  local now, time = writer.now, agent_time + writer.shift
  -- Clamp the change time: it cannot precede the epoch or follow the time of receipt.
  local changed = int(max(0, min(time, now)))
  local stamp = int(now) .. ' ' .. changed .. ' '
  local text, previous_rows, samples, scanned, added = apply_changes(writer.host, payload, changes, stamp)
  charge_full_sync(writer.now, scanned, added)
  local logged = log_changes(writer.host, prev_text, seq_text, time_text, text, previous_rows, resent, changed)
  local sampled = append_samples(writer.host, samples, time, now)
  local work = lines + scanned + #payload / 1024
  charge_batch(writer, changes, #payload, work, added, logged, sampled)
  writer.last_seq, writer.applied, writer.work = seq, writer.applied + 1, writer.work + work
  return 'OK'
end

-- Saves the last applied sequence number.
local function save_last_seq(writer)
  if writer.applied == 0 then return end
  call('HSET', agent_key(writer.host), 'mark', int(writer.last_seq), 'seen', int(writer.now), 'heard',
    writer.cluster[7] or '')
  -- Not INCRBY: the `default` user may not call it, and a Redis started by build f0105f5 keeps its old ACL.
  for _ = 1, writer.applied do call('INCR', DATA .. 'applied') end
end

-- netq_apply host session prev seq agent-time payload ["resent"]
-- Applies one batch atomically, for agents that predate netq_push. Returns {status, last applied sequence
-- number, ...}, where status is OK, KNOWN (already applied) or GAP (does not follow).
-- Errors, after which nothing was changed: REFUSED reason (malformed batch); LIMITED code limit ms; FOREIGN
-- (another session now writes for this host).
local function apply(_, args)
  local writer, error_reply = open_writer(args[1], args[2])
  if not writer then return error_reply end
  local status, problem, limit, wait = apply_batch(writer, args[3], args[4], args[5], args[6], args[7])
  if not status then return refused_error(problem) end
  if status == 'LIMITED' then return limited_error(writer, problem, limit, wait) end
  save_last_seq(writer)
  return build_reply(status, writer.last_seq, writer.cluster)
end

-- netq_push host session [prev seq agent-time "resent"|"" payload]...
-- Applies batches in order, each atomically, until one fails or the work limit is reached. The agent resends
-- everything after the returned sequence number. Returns {status, last applied sequence number, ...}, where
-- status is OK, GAP (the next batch does not follow) or REFUSED (the next batch is malformed; its number and
-- the reason are appended).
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
      local status, problem, limit, wait = apply_batch(writer, args[i], args[i + 1], args[i + 2], args[i + 4], resent)
      if status == 'LIMITED' then
        -- Acknowledge the earlier batches. The next call starts with this one and gets the error.
        if writer.applied == 0 then reply = limited_error(writer, problem, limit, wait) end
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
  return reply or build_reply('OK', writer.last_seq, writer.cluster)
end

register('netq_apply', apply)
register('netq_push', push)
