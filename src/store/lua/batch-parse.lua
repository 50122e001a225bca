-- Parses the lines of a batch. src/store/lua/README.md describes the format.

local MAX_LINES = 1000
-- Must match protocol/core/batch.ts.
local MAX_KEY_BYTES = 1024
-- The most batches that one gap may skip: one per second for thirty years. Without a limit, a client that
-- briefly held a hostname could use up all sequence numbers and lock out the real agent for good.
local MAX_GAP_BATCHES = 1000000000
-- A sample with twelve 20-digit counters has 420 bytes.
local MAX_SAMPLE_BYTES = 1024

-- Parses a line other than P or S, from `at` to `stop`. Returns op, table, key and row (nil where absent), or
-- nil and the problem.
local function parse_other_line(payload, at, stop)
  local line = sub(payload, at, stop)
  local op = match(line, '^(%u)\t')
  if op == 'G' and match(line, '^G\t%d+\t%d+\t[^\t]+$') then return op, '', nil, line end
  if op == 'D' then
    local tbl, key = match(line, '^D\t([a-z][a-z0-9%-]*)\t([^\t]+)$')
    if not tbl or #tbl > MAX_TABLE_NAME_BYTES or #key > MAX_KEY_BYTES then return nil, 'has an invalid table name or key' end
    return op, tbl, key
  elseif op == 'A' then
    -- The rule for names must match isSampleInterfaceName in protocol/stats/samples.ts.
    local key, row = match(line, '^A\tinterface%-stats\t([!-~][ -~]*)\t({["%w_:,]*})$')
    if not key or #key > 128 or byte(key, -1) == 32 or #row > MAX_SAMPLE_BYTES
      or not is_json(row) then
      return nil, 'is not a valid sample'
    end
    return op, 'interface-stats', key, row
  elseif op == 'B' or op == 'E' then
    local tbl = match(line, '^%u\t([a-z][a-z0-9%-]*)$')
    if tbl and #tbl <= MAX_TABLE_NAME_BYTES then return op, tbl end
  end
  return nil, 'is not a valid change'
end

-- Parses a payload without writing anything. Returns the batch, or nil and the problem. `changes` is a flat
-- list of op, table, key and row for each of its `lines` (false where absent). `verbatim` is set if the
-- payload can be logged unchanged, and `has_sync_rows` if it contains rows of a full sync. Rows are not
-- validated: parsing their JSON took as long as everything else (6.5 of 13 us per change, measured), and
-- readers must tolerate malformed rows anyway. The parser scans for tabs and newlines and creates as few
-- strings as possible, because Redis' Lua hashes every byte of each string.
local function parse_batch(payload)
  -- The initial sizes spare a batch of one line any resizing.
  local changes = { false, false, false, false }
  local tables = {}
  local batch = { changes = changes, tables = tables, lines = 0, puts = 0, verbatim = byte(payload, -1) ~= 10 }
  local n = 0
  local puts = 0
  local sync_ends = 0
  local at = 1
  local length = #payload
  -- The start of the last row line, such as "P\troute\t". Most lines repeat it.
  local row_prefix
  local prefix_length
  local row_op
  local row_table
  -- Empty lines count too, because a million of them fit in a batch.
  local lines = 0
  while at <= length do
    lines = lines + 1
    if lines > MAX_LINES then return nil, 'the batch has more than 1000 lines' end
    local stop = (find(payload, '\n', at, true) or length + 1) - 1
    if stop < at then
      batch.verbatim = false
    else
      local op
      local name
      local key
      local row
      local is_row = row_prefix and sub(payload, at, at + prefix_length - 1) == row_prefix
      if not is_row then
        local _, prefix_end, letter, tbl = find(payload, '^([PS])\t([^\t\n]*)\t?', at)
        if letter then
          if #tbl > MAX_TABLE_NAME_BYTES or not find(tbl, '^[a-z][a-z0-9%-]*$') then
            return nil, 'line ' .. n + 1 .. ' has an invalid table name'
          end
          if at + #tbl + 2 ~= prefix_end then return nil, 'line ' .. n + 1 .. ' has an invalid key or row' end
          is_row, row_op, row_table, tables[tbl] = true, letter, tbl, true
          row_prefix, prefix_length = sub(payload, at, prefix_end), prefix_end - at + 1
          if letter == 'S' then batch.verbatim, batch.has_sync_rows = false, true end
        end
      end
      if is_row then
        local key_start = at + prefix_length
        local tab = find(payload, '\t', key_start, true)
        if not tab or tab + 1 >= stop or tab == key_start or tab - key_start > MAX_KEY_BYTES
          or byte(payload, tab + 1) ~= 123 or byte(payload, stop) ~= 125 then
          return nil, 'line ' .. n + 1 .. ' has an invalid key or row'
        end
        if stop - tab > LARGE_ROW_BYTES then
          batch.large_row_tables = batch.large_row_tables or {}
          batch.large_row_tables[row_table] = true
        end
        puts = puts + 1
        op, name, key, row = row_op, row_table, sub(payload, key_start, tab - 1), sub(payload, tab + 1, stop)
      else
        op, name, key, row = parse_other_line(payload, at, stop)
        if not op then return nil, 'line ' .. n + 1 .. ' ' .. name end
        -- Ending a full sync scans the whole table, so allow only one per batch.
        if op == 'E' then sync_ends, batch.ends_sync = sync_ends + 1, true end
        if op == 'B' then tables[name], batch.begins_sync = true, true end
        if sync_ends > 1 then return nil, 'the batch ends more than one full sync' end
        if op ~= 'D' and op ~= 'G' then batch.verbatim = false end
      end
      local i = 4 * n
      changes[i + 1], changes[i + 2], changes[i + 3], changes[i + 4] = op, name, key or false, row or false
      n = n + 1
    end
    at = stop + 2
  end
  if n == 0 then return nil, 'the batch is empty' end
  batch.lines, batch.puts, batch.bytes = n, puts, length
  return batch
end

-- Checks that `seq` directly follows `prev`, or that the batch is a single gap line covering the difference.
local function is_next_batch(prev, seq, batch)
  if seq == prev + 1 then return true end
  local changes = batch.changes
  local from, to = match(batch.lines == 1 and changes[1] == 'G' and changes[4] or '', '^G\t(%d+)\t(%d+)\t')
  return from and tonumber(from) == prev + 1 and tonumber(to) == seq and seq - prev <= MAX_GAP_BATCHES
end
