-- A host over its limit of rows or memory gives up its largest table, so that its other tables stay current.
-- src/store/lua/README.md describes the design.

local load_given_up
local add_given_up_reply
local fit_batch
local save_resyncs
do

-- An estimate of memory is an upper bound, so a batch waits for the next netq_tend to measure it.
local MEASUREMENT_WAIT_MS = 1100
-- A longer wait means that nothing is measured, and is reported like any other rejection.
local MAX_MEASUREMENT_WAIT_MS = 5000
-- After this long every reader knows that the table is unknown, and cannot take its deletion for a loss.
local MIN_KEEP_MS = 30000
local MAX_GIVEN_UP_TABLES = 64
-- The debt of the log's rate limit is waived at most this often, or a host could shed it at will.
local WAIVER_INTERVAL_MS = 600000
-- A table that is given up with at most this multiple of the rows that it came back with did not fit then.
local SAME_SIZE_FACTOR = 1.05

local function count_rows(writer, name)
  return call('HLEN', DATA .. 's:' .. name .. ':' .. writer.host)
end

-- Updates the part of a host's usage that the given-up tables have, which does not count toward its quotas.
local function count_kept(writer)
  local usage = writer.usage
  usage.kept_rows = 0
  usage.kept_size = 0
  if not writer.given_up then return end
  for name in pairs(writer.given_up.tables) do
    usage.kept_rows = usage.kept_rows + count_rows(writer, name)
    usage.kept_size = usage.kept_size + (usage.sizes[name] or 0)
  end
end

local function save(writer)
  if next(writer.given_up.tables) then
    call('HSET', writer.key, 'given-up', cjson.encode(writer.given_up))
  else
    call('HDEL', writer.key, 'given-up')
    writer.given_up = nil
  end
  count_kept(writer)
end

-- `text` is the host's field `given-up`, or false.
function load_given_up(writer, text)
  writer.given_up = text and decode(text) or nil
  count_kept(writer)
end

-- Tells the agent what it has given up, and the room for it: "<rows> <bytes> <table>[:<scale>]...".
function add_given_up_reply(reply, writer)
  if not writer.given_up then return reply end
  local rows, bytes = find_room(writer)
  local words = { int(max(0, rows)), int(max(0, bytes)) }
  for name, entry in pairs(writer.given_up.tables) do
    words[#words + 1] = entry.scale and name .. ':' .. int(entry.scale) or name
    if not entry.scale then queue_measurement(writer.host) end
  end
  for i = #reply + 1, 12 do reply[i] = '' end
  reply[13] = concat(words, ' ')
  return reply
end

-- Returns the batch without the lines of given-up tables, except those of a full sync that may bring one
-- back. Its `resyncs` has the progress of those by table, or false; `has_other_rows` is set if another table
-- may grow. `stopped` is the set of tables whose full sync must not begin.
local function drop_given_up_lines(writer, batch, stopped)
  local resyncs = {}
  for name, entry in pairs(writer.given_up.tables) do
    resyncs[name] = entry.rows and { rows = entry.rows, bytes = entry.bytes } or false
  end
  local changes = {}
  local kept = { changes = changes, tables = {}, lines = 0, puts = 0, bytes = 0, resyncs = resyncs,
    has_sync_rows = batch.has_sync_rows, large_row_tables = batch.large_row_tables }
  for i = 1, 4 * batch.lines, 4 do
    local op, name, key, row = unpack(batch.changes, i, i + 3)
    if op == 'G' then
      for other in pairs(resyncs) do resyncs[other] = false end
    elseif op == 'B' and resyncs[name] ~= nil and not stopped[name] then
      resyncs[name] = { rows = 0, bytes = 0 }
    end
    local resync = resyncs[name]
    if resync ~= false then
      local n = 4 * kept.lines
      local bytes = #(key or '') + #(row or '')
      changes[n + 1], changes[n + 2], changes[n + 3], changes[n + 4] = op, name, key, row
      kept.lines = kept.lines + 1
      kept.bytes = kept.bytes + bytes
      if op == 'P' or op == 'S' or op == 'B' then
        kept.tables[name] = true
        kept.has_other_rows = kept.has_other_rows or not resync
        if op == 'B' then kept.begins_sync = true else kept.puts = kept.puts + 1 end
        if resync and op ~= 'B' then
          resync.rows = resync.rows + 1
          resync.bytes = resync.bytes + bytes
        end
      elseif op == 'E' then
        kept.ends_sync = true
        if resync then resync.is_complete, kept.ends_resync = true, true end
      end
    end
  end
  return kept
end

-- Returns the code and value of the limit that the full syncs of given-up tables exceed, and one to stop.
local function find_oversized_resync(writer, batch)
  local rows = 0
  local memory = 0
  local to_stop
  for name, resync in pairs(batch.resyncs or {}) do
    if resync then
      rows = rows + resync.rows
      local scale = (writer.given_up.tables[name].scale or 1000) / 1000
      memory = memory + scale * estimate_memory(resync.rows, resync.bytes)
      -- One that this batch does not continue may have been abandoned.
      if not to_stop or not batch.tables[name] then to_stop = name end
    end
  end
  if rows == 0 then return end
  local free_rows, free_bytes, code, limit = find_room(writer)
  if rows > free_rows then return 'rows', writer.quotas.rows, to_stop end
  if memory > free_bytes then return code, limit, to_stop end
end

-- Returns the current table that would have the most rows, or the most memory, after a batch.
local function find_largest_table(writer, batch, code)
  local sizes = {}
  for name in string.gmatch(writer.usage.tables, '%S+') do sizes[name] = 0 end
  for i = 1, 4 * batch.lines, 4 do
    local op, name, key, row = unpack(batch.changes, i, i + 3)
    if op == 'P' or op == 'S' then sizes[name] = (sizes[name] or 0) + (code == 'rows' and 1 or #key + #row) end
  end
  local largest
  local most = 0
  for name, added in pairs(sizes) do
    local size = added + (code == 'rows' and count_rows(writer, name) or writer.usage.sizes[name] or 0)
    if size > most and not (writer.given_up and writer.given_up.tables[name]) then largest, most = name, size end
  end
  return largest
end

-- Gives up a table, or stops its full sync if it is given up already. Returns false if too many are.
local function give_up(writer, name, code, limit, changed)
  local usage = writer.usage
  local given_up = writer.given_up or { tables = {}, rows = usage.rows, size = usage.size }
  local count = 0
  for _ in pairs(given_up.tables) do count = count + 1 end
  local known = given_up.tables[name]
  if not known and count >= MAX_GIVEN_UP_TABLES then return false end
  local last_gap = decode(call('HGET', writer.key, 'table-gaps') or '{}')[name]
  local has_misfit = last_gap and last_gap.rows and count_rows(writer, name) <= SAME_SIZE_FACTOR * last_gap.rows
  given_up.tables[name] = { code = code, limit = limit, since = known and known.since or writer.now,
    from = known and known.from or min(writer.complete or changed, changed),
    scale = known and known.scale, has_misfit = has_misfit or nil }
  writer.given_up = given_up
  save(writer)
  call('DEL', DATA .. 'sync:' .. name .. ':' .. writer.host)
  call('SREM', DATA .. 'reading:' .. writer.host, name)
  writer.active_syncs[name] = nil
  -- An earlier rejection would be reported anew when the table is back.
  call('HDEL', writer.key, 'limited')
  -- The table has run up this debt, and the other tables must not wait for it.
  if writer.now - (usage.waived_at or 0) > WAIVER_INTERVAL_MS then
    usage.pace_full_at = 0
    usage.waived_at = writer.now
  end
  return true
end

-- An agent of release 0.5.0 would never send the table again.
local function can_give_up(writer)
  return decode(call('HGET', writer.key, 'info') or '{}').canGiveUp == true
end

-- Returns the retry delay if a limit cannot be acted on now, and whether that is too brief to be reported.
local function find_delay(writer, code)
  if not can_give_up(writer) then return RETRY_MS end
  local usage = writer.usage
  -- The count of rows stays exact once this master has measured it.
  if usage.is_measured or code == 'rows' and next(usage.sizes) then return end
  usage.waiting_since = usage.waiting_since or writer.now
  if writer.now - usage.waiting_since > MAX_MEASUREMENT_WAIT_MS then return RETRY_MS end
  return MEASUREMENT_WAIT_MS, true
end

-- Makes a batch begin with an empty full sync of the largest given-up table. Returns false if none may be
-- emptied. That includes the tables with events, whose deletions would be false faults.
local function delete_kept_rows(writer, batch)
  local largest
  local most = 0
  for name, entry in pairs(writer.given_up.tables) do
    local size = count_rows(writer, name) > 0 and 1 + (writer.usage.sizes[name] or 0) or 0
    if size > most and not EVENT_TABLES[name] and writer.now - entry.since >= MIN_KEEP_MS then
      largest, most = name, size
    end
  end
  if not largest then return false end
  local changes = { 'B', largest, false, false, 'E', largest, false, false }
  for i = 1, 4 * batch.lines do changes[8 + i] = batch.changes[i] end
  batch.changes, batch.lines, batch.ends_sync, batch.deletes_kept = changes, batch.lines + 2, true, true
  -- A full sync of that table has just lost its rows.
  batch.resyncs[largest] = false
  return true
end

-- Kept rows are bounded too: a host may hold one quota more than it did when it first gave up a table.
local function fit_kept_rows(writer, batch)
  local given_up = writer.given_up
  local code, limit = find_exceeded_size(writer, batch, given_up.rows, given_up.size)
  if not code then code, limit = find_exceeded_total(writer, batch) end
  if not code then return end
  local wait, is_brief = find_delay(writer, code)
  if wait or not delete_kept_rows(writer, batch) then return code, limit, wait or RETRY_MS, is_brief end
end

-- Gives up tables until a batch is within the host's limits of rows and memory. Returns what is left of the
-- batch. If that has to wait, it is followed by the limit's code and value, and the results of find_delay.
function fit_batch(writer, whole, changed)
  local usage = writer.usage
  local stopped = {}
  while true do
    local batch = writer.given_up and drop_given_up_lines(writer, whole, stopped) or whole
    if batch.puts == 0 and not batch.begins_sync then return batch end
    local code, limit, name = find_oversized_resync(writer, batch)
    if not code and (batch == whole or batch.has_other_rows) then
      code, limit = find_exceeded_size(writer, batch, usage.kept_rows, usage.kept_size)
    end
    if not code and writer.given_up then return batch, fit_kept_rows(writer, batch) end
    if not code then return batch, find_exceeded_total(writer, batch) end
    local wait, is_brief = find_delay(writer, code)
    if wait then return batch, code, limit, wait, is_brief end
    name = name or find_largest_table(writer, batch, code)
    if not name or not give_up(writer, name, code, limit, changed) then return batch, code, limit, RETRY_MS end
    stopped[name] = true
  end
end

-- Records the progress of an applied batch's full syncs. A complete one makes its table current again.
function save_resyncs(writer, batch)
  local given_up = writer.given_up
  local has_changed = batch.deletes_kept
  for name, resync in pairs(batch.resyncs) do
    local entry = given_up.tables[name]
    has_changed = has_changed or resync or entry.rows
    if resync and resync.is_complete then
      local gaps = decode(call('HGET', writer.key, 'table-gaps') or '{}')
      gaps[name] = { code = entry.code, limit = entry.limit, from = entry.from, since = entry.since,
        repairedAt = writer.now, rows = resync.rows }
      -- The last measurement may include the keys that the full sync has collected.
      writer.usage.is_measured = false
      call('HSET', writer.key, 'table-gaps', cjson.encode(gaps))
      given_up.tables[name] = nil
    else
      entry.rows = resync and resync.rows or nil
      entry.bytes = resync and resync.bytes or nil
    end
  end
  if not has_changed then return end
  -- Growth within the quotas, as after one was raised, is not held against the bound on kept rows.
  if not find_exceeded_size(writer, { puts = 0, bytes = 0, changes = {} }, 0, 0) then
    given_up.rows = max(given_up.rows, writer.usage.rows)
    given_up.size = max(given_up.size, writer.usage.size)
  end
  save(writer)
end

end
