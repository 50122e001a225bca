-- The batches of the agents: docs/architecture.md, "The batch".

-- A batch holds the master up while it is applied, and so does a call with several: no more is begun in one
-- once so much was done (a line, a row that the end of a reading looks at, and a KiB of payload are one
-- each).
local MAX_PAYLOAD = 1024 * 1024
local MAX_WORK = 2000

-- Carries the changes out on the state; returns the text that the log keeps, for each line of it the row
-- before ('' for none, and for a table of which nobody is told), the samples, which are no part of the state,
-- how many rows the end of a reading has looked at, and how many there are more.
local function carry_out(host, payload, changes, stamp)
  local kept, before, samples, looked, olds = {}, {}, {}, 0, 0
  local reading = DATA .. 'reading:' .. host
  local tables = {}
  local t, opened
  -- The row before of the next line that is logged, and the line, unless the log has the payload itself.
  local function keep(old, op, tbl, key, row)
    local n = #before + 1
    local was = row_of(old)
    olds = olds + #was
    -- A line of ten bytes deletes a row of a megabyte: a batch of them would be an entry of a gigabyte.
    before[n] = olds <= MAX_PAYLOAD and was or ''
    if not changes.verbatim then kept[n] = concat({ op, tbl, key, row }, '\t') end
  end
  -- The same of all rows that a full reading lacks. They may be as many as a host has, and the master does
  -- nothing else meanwhile: one by one each cost 6 us.
  local function keep_missing(tbl, missing)
    local n, head = #before, 'D\t' .. tbl .. '\t'
    -- A row may have a megabyte.
    local step = t.told and 100 or AT_ONCE
    for from = 1, #missing, step do
      local to = min(from + step - 1, #missing)
      local stored = t.told and olds <= MAX_PAYLOAD and call('HMGET', t.state, unpack(missing, from, to))
      for i = from, to do
        local was = stored and row_of(stored[i - from + 1]) or ''
        olds = olds + #was
        before[n + i], kept[n + i] = olds <= MAX_PAYLOAD and was or '', head .. missing[i]
      end
    end
  end
  for i = 1, #changes, 4 do
    local op, tbl, key, row = changes[i], changes[i + 1], changes[i + 2], changes[i + 3]
    if op == 'A' then
      samples[#samples + 1] = key .. '\t' .. row
    elseif op == 'G' then
      -- The gap may have taken rows of the readings under way: their ends must not delete what they lack.
      for name in pairs(changes.readings) do
        call('DEL', DATA .. 'sync:' .. name .. ':' .. host)
        changes.readings[name] = nil
      end
      call('DEL', reading)
      for _, open in pairs(tables) do open.reading, open.seen = false, {} end
      before[#before + 1] = ''
      kept[#before] = row
    else
      if tbl ~= opened then
        t = tables[tbl]
        if not t then
          t = open_table(host, tbl, changes)
          tables[tbl] = t
        end
        opened = tbl
      end
      if op == 'P' then
        keep(t.told and t.rows[key], op, tbl, key, row)
        put(t, key, stamp .. row)
        -- What is put while a full reading goes on is there, whether that has named it or not.
        if t.reading then t.seen[#t.seen + 1] = key end
      elseif op == 'D' then
        keep(t.told and t.rows[key], op, tbl, key)
        delete(t, key)
      elseif op == 'B' then
        call('DEL', t.sync)
        call('SADD', reading, tbl)
        call('HSET', agent_key(host), 'initialized', match(stamp, '^%d+'))
        t.reading, t.seen, changes.readings[tbl] = true, {}, true
      elseif op == 'S' then
        if row_of(t.rows[key]) ~= row then
          keep(t.told and t.rows[key], 'P', tbl, key, row)
          put(t, key, stamp .. row)
        end
        -- After the put, which writes down what is gone: this is not.
        if t.reading then t.seen[#t.seen + 1] = key end
      elseif call('SREM', reading, tbl) == 1 then
        -- Only a reading that is whole says what is gone.
        write_table(t)
        local missing, stored = missing_in_reading(t)
        looked = looked + stored
        keep_missing(tbl, missing)
        t.gone = missing
        if t.rows then for _, gone in ipairs(missing) do t.rows[gone] = false end end
        call('DEL', t.sync)
        t.reading, changes.readings[tbl] = false, nil
      end
    end
  end
  local added = 0
  for _, open in pairs(tables) do
    write_table(open)
    added = added + open.added
  end
  return changes.verbatim and payload or concat(kept, '\n'), before, samples, looked, added
end

-- Appends the samples of a batch to the statistics, and returns how many bytes that were; nothing if there
-- are none. What claims to be of the future was counted by a clock that has been set since the last
-- heartbeat: its time is that of its receipt.
local function append_samples(host, samples, time, now)
  if #samples == 0 then return 0 end
  if time < 0 or time > now + SKEW_LIMIT_MS + SKEW_NOISE_MS then time = now end
  local text = concat(samples, '\n')
  call('XADD', DATA .. 'stats', '*', 'h', host, 't', int(time), 'd', text)
  return #host + #text + ENTRY_BYTES
end

-- What is known of who writes for a host, if that is this session; or nil and what is answered instead.
local function writer(name, session)
  local host = host_in(name)
  if not host then return nil, refuse('the host name is not one') end
  local known = call('HMGET', agent_key(host), 'session', 'mark', 'shift')
  if known[1] ~= session then return nil, foreign(host) end
  local cluster = cluster_now()
  local closed = fenced(cluster)
  if closed then return nil, closed end
  local mark, shift = tonumber(known[2] or 0), tonumber(known[3] or 0)
  -- The tables of which a full reading is under way.
  local readings = {}
  for _, tbl in ipairs(call('SMEMBERS', DATA .. 'reading:' .. host)) do readings[tbl] = true end
  local now = now_ms()
  return { host = host, mark = mark, shift = shift, cluster = cluster, now = now, work = 0, applied = 0,
    held = held_of(host, now), readings = readings }
end

-- Takes a batch if it follows the writer's mark, and moves that; all of it or nothing. Returns OK, KNOWN (it
-- was applied before), GAP (it does not follow), or LIMITED with which limit, how much, and when to try
-- again; or nil and what is wrong with it.
local function take(w, prev_text, seq_text, time_text, payload, resent)
  local prev, seq, atime = whole(prev_text), whole(seq_text), whole(time_text)
  if not prev or not seq or prev >= seq or not atime then
    return nil, 'the numbers of the batch are not well formed'
  end
  if not payload or #payload > MAX_PAYLOAD then return nil, 'the batch is larger than 1 MiB' end
  w.work = w.work + 1
  if seq <= w.mark then return 'KNOWN' end
  if prev ~= w.mark then return 'GAP' end
  local changes, lines = parse(payload)
  if not changes then return nil, lines end
  if not is_next(prev, seq, changes, lines) then return nil, 'its number is not the next one, and it is no gap' end
  local code, limit, wait = excess(w, changes, #payload)
  if code then return 'LIMITED', code, limit, wait end
  changes.readings = w.readings
  local now, time = w.now, atime + w.shift
  -- Nothing has changed before there was time, or after the master was told of it.
  local changed = int(max(0, min(time, now)))
  local stamp = int(now) .. ' ' .. changed .. ' '
  local text, before, samples, looked, added = carry_out(w.host, payload, changes, stamp)
  count_reading(w.now, looked, added)
  local logged = log_changes(w.host, prev_text, seq_text, time_text, text, before, resent, changed)
  local sampled = append_samples(w.host, samples, time, now)
  local work = lines + looked + #payload / 1024
  count_in(w, changes, #payload, work, added, logged, sampled)
  w.mark, w.applied, w.work = seq, w.applied + 1, w.work + work
  return 'OK'
end

-- Writes down how far it has come.
local function move_mark(w)
  if w.applied == 0 then return end
  call('HSET', agent_key(w.host), 'mark', int(w.mark), 'seen', int(w.now), 'heard', w.cluster[7] or '')
  -- Not INCRBY: the network has no right to it, and a Redis that was started by f0105f5 gives none.
  for _ = 1, w.applied do call('INCR', DATA .. 'applied') end
end

-- netq_apply host session prev seq agent-time payload ["resent"]                     (agents of before
-- netq_push) Applies a batch if it follows this agent's mark; all of it or nothing. Returns {OK, mark, ...}
-- applied; {KNOWN, mark, ...} it was applied before; {GAP, mark, ...} it does not follow the mark. REFUSED
-- reason: it is malformed; nothing was changed. LIMITED what limit ms: it would exceed that limit; nothing
-- was changed. FOREIGN: another session writes for this host now.
local function apply(_, args)
  local w, otherwise = writer(args[1], args[2])
  if not w then return otherwise end
  local status, wrong, limit, wait = take(w, args[3], args[4], args[5], args[6], args[7])
  if not status then return refuse(wrong) end
  if status == 'LIMITED' then return limited(w, wrong, limit, wait) end
  move_mark(w)
  return answer(status, w.mark, w.cluster)
end

-- netq_push host session [prev seq agent-time "resent"|"" payload]... Applies batches in their order, each as
-- a whole, until one cannot be applied or so much was done that others are to have their turn. What was not
-- come to is sent again, behind the mark that is answered. Returns {OK, mark, ...}; {GAP, mark, ...} the one
-- behind the mark does not follow it; {REFUSED, mark, ..., its number, reason} the one behind the mark is
-- malformed. LIMITED what limit ms: the first would exceed that limit, and none was applied. FOREIGN: another
-- session writes for this host now.
local function push(_, args)
  local w, otherwise = writer(args[1], args[2])
  if not w then return otherwise end
  local reply
  local function take_all()
    for i = 3, #args, 5 do
      if w.work >= MAX_WORK then return end
      local resent = args[i + 3] ~= '' and 'resent' or nil
      local status, wrong, limit, wait = take(w, args[i], args[i + 1], args[i + 2], args[i + 4], resent)
      if status == 'LIMITED' then
        -- What came before it is answered; the next call begins with this one.
        if w.applied == 0 then reply = limited(w, wrong, limit, wait) end
        return
      elseif status == 'GAP' then
        reply = answer('GAP', w.mark, w.cluster)
        return
      elseif not status then
        reply = answer('REFUSED', w.mark, w.cluster)
        reply[6], reply[7] = args[i + 1] or '', wrong
        return
      end
    end
  end
  -- Whatever ends it, what was applied is behind the mark.
  local ok, trouble = pcall(take_all)
  move_mark(w)
  if not ok then error(trouble) end
  return reply or answer('OK', w.mark, w.cluster)
end

register('netq_apply', apply)
register('netq_push', push)
