-- The lines of a batch, taken apart: docs/architecture.md, "The batch".

local MAX_LINES = 1000
-- Bytes of a key (model/protocol/batch.ts).
local MAX_KEY = 1024
-- So many batches one gap may stand for: a batch a second for thirty years. Whoever had a host name for a
-- moment could otherwise spend all numbers at once, and its agent would never be heard again.
local MAX_GAP = 1000000000
-- Bytes of a sample: twelve counters of 20 digits have 420.
local MAX_SAMPLE = 1024

-- A line that is no put, from `at` to `stop`, as op, table, key, row (nil where it has none); or nil and what
-- is wrong.
local function parse_other(payload, at, stop)
  local line = sub(payload, at, stop)
  local op = match(line, '^(%u)\t')
  if op == 'G' and match(line, '^G\t%d+\t%d+\t[^\t]+$') then return op, '', nil, line end
  if op == 'D' then
    local tbl, key = match(line, '^D\t([a-z][a-z0-9%-]*)\t([^\t]+)$')
    if not tbl or #tbl > MAX_TABLE_NAME or #key > MAX_KEY then return nil, 'names no key' end
    return op, tbl, key
  elseif op == 'A' then
    -- Only what needs no escape on its way into InfluxDB.
    local key, row = match(line, '^A\tinterface%-stats\t([%w%._%-@+]+)\t({["%w_:,]*})$')
    if not key or #key > 64 or #row > MAX_SAMPLE or not is_json(row) then return nil, 'is no sample' end
    return op, 'interface-stats', key, row
  elseif op == 'B' or op == 'E' then
    local tbl = match(line, '^%u\t([a-z][a-z0-9%-]*)$')
    if tbl and #tbl <= MAX_TABLE_NAME then return op, tbl end
  end
  return nil, 'is no change'
end

-- The lines of a payload in turns as op, table, key and row (false where a line has none), and how many; or
-- nil and what is wrong. Nothing has been written by then. `verbatim` of them: each is logged as it is, so
-- that the log can have the payload itself; `compared`: rows of full readings are among them.
--
-- What is in a row, nobody looks at: to parse the JSON took as long as all the rest (6.5 us of 13 a change,
-- measured), and who reads rows must bear that one is none anyway. It looks for tabs and line ends as such,
-- and makes a string only of what is needed as one: Redis' Lua hashes every byte of each.
local function parse(payload)
  local changes = { puts = 0, tables = {}, large = {}, verbatim = byte(payload, -1) ~= 10 }
  local n, ends, at, length = 0, 0, 1, #payload
  local tbl, named
  -- Empty ones count: a million of them fit in a batch.
  local lines = 0
  while at <= length do
    lines = lines + 1
    if lines > MAX_LINES then return nil, 'it has more than 1000 lines' end
    local stop = (find(payload, '\n', at, true) or length + 1) - 1
    if stop < at then
      changes.verbatim = false
    else
      local op, second = byte(payload, at, at + 1)
      local key, row
      if second == 9 and (op == 80 or op == 83) then
        local first = find(payload, '\t', at + 2, true)
        local next = first and find(payload, '\t', first + 1, true)
        if not next or next + 1 >= stop or next == first + 1 or next - first - 1 > MAX_KEY
          or byte(payload, next + 1) ~= 123 or byte(payload, stop) ~= 125 then
          return nil, 'line ' .. n + 1 .. ' is not a key and a row'
        end
        named = sub(payload, at + 2, first - 1)
        if named ~= tbl then
          if #named > MAX_TABLE_NAME or not match(named, '^[a-z][a-z0-9%-]*$') then
            return nil, 'line ' .. n + 1 .. ' is no change'
          end
          changes.tables[named] = true
        end
        if stop - next > LARGE_ROW then changes.large[#changes.large + 1] = named end
        changes.puts = changes.puts + 1
        tbl, key, row = named, sub(payload, first + 1, next - 1), sub(payload, next + 1, stop)
        if op == 80 then
          op = 'P'
        else
          op, changes.verbatim, changes.compared = 'S', false, true
        end
      else
        op, named, key, row = parse_other(payload, at, stop)
        if not op then return nil, 'line ' .. n + 1 .. ' ' .. named end
        -- The end of a reading looks at every row of its table: once a batch.
        if op == 'E' then ends, changes.ends = ends + 1, true end
        if op == 'B' then changes.tables[named], changes.begins = true, true end
        if ends > 1 then return nil, 'it ends more than one full reading' end
        if op ~= 'D' and op ~= 'G' then changes.verbatim = false end
      end
      local i = 4 * n
      changes[i + 1], changes[i + 2], changes[i + 3], changes[i + 4] = op, named, key or false, row or false
      n = n + 1
    end
    at = stop + 2
  end
  if n == 0 then return nil, 'it is empty' end
  return changes, n
end

-- Whether the number of a batch is that which comes after `prev`, or its only line is the gap between them.
local function is_next(prev, seq, changes, lines)
  if seq == prev + 1 then return true end
  local from, to = match(lines == 1 and changes[1] == 'G' and changes[4] or '', '^G\t(%d+)\t(%d+)\t')
  return from and tonumber(from) == prev + 1 and tonumber(to) == seq and seq - prev <= MAX_GAP
end
