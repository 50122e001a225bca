-- Buffered access to one table of one host while a batch is applied.

-- Lua's unpack handles at most 8000 values.
local MAX_UNPACK_ARGS = 4000

-- Runs a command with any number of arguments, and returns the sum of the replies.
local function call_chunked(command, key, values)
  local sum = 0
  for from = 1, #values, MAX_UNPACK_ARGS do
    sum = sum + call(command, key, unpack(values, from, min(from + MAX_UNPACK_ARGS - 1, #values)))
  end
  return sum
end

-- Returns the stored value of each key that the batch names in a table, or false if there is none.
local function read_rows(state, tbl, batch)
  local changes = batch.changes
  local rows = {}
  local keys = {}
  local n = 0
  for i = 1, 4 * batch.lines, 4 do
    if changes[i + 1] == tbl and changes[i + 2] then
      local key = changes[i + 2]
      if rows[key] == nil then
        n = n + 1
        rows[key], keys[n] = false, key
      end
    end
  end
  if n == 0 then return rows end
  local stored = call('HMGET', state, unpack(keys))
  for i = 1, n do
    if stored[i] then rows[keys[i]] = stored[i] end
  end
  return rows
end

-- Opens a table for the duration of a batch. Consecutive puts or deletions are buffered and written in one
-- command, so at most one of `puts` and `deletes` is non-empty. `rows` caches the stored values of the keys
-- in the batch. It is nil unless needed, for comparing in a full sync or for logging previous rows for
-- events. `synced_keys` buffers the keys to add to the full sync's set. Between batches the buffers are
-- empty, so the writer reuses the table.
local function open_table(writer, tbl, batch)
  local t = writer.tables[tbl] or {
    name = tbl,
    state = DATA .. 's:' .. tbl .. ':' .. writer.host,
    sync = DATA .. 'sync:' .. tbl .. ':' .. writer.host,
    has_events = EVENT_TABLES[tbl],
    puts = {},
    put_count = 0,
    deletes = {},
    synced_keys = {},
  }
  writer.tables[tbl] = t
  t.added, t.is_syncing = 0, writer.active_syncs[tbl]
  t.rows = (t.has_events or batch.has_sync_rows) and read_rows(t.state, tbl, batch)
  return t
end

-- A batch has at most MAX_LINES puts, which fit in one command.
local function flush_puts(t)
  if t.put_count == 0 then return end
  t.added = t.added + call('HSET', t.state, unpack(t.puts, 1, t.put_count))
  t.put_count = 0
end

local function flush_table(t)
  flush_puts(t)
  if t.deletes[1] then
    t.added = t.added - call_chunked('HDEL', t.state, t.deletes)
    -- Remove deleted keys from the sync set, or rows that come and go during a sync would grow it forever.
    if t.is_syncing then call_chunked('SREM', t.sync, t.deletes) end
    t.deletes = {}
  end
  if t.synced_keys[1] then
    call_chunked('SADD', t.sync, t.synced_keys)
    t.synced_keys = {}
  end
end

local function delete(t, key)
  if t.is_syncing and #t.synced_keys > 0 then flush_table(t) else flush_puts(t) end
  t.deletes[#t.deletes + 1] = key
  if t.rows then t.rows[key] = false end
end

-- Returns the stored keys that a completed full sync did not list, and the number of stored keys.
local function find_missing_keys(t)
  -- Every key in the set is stored, so equal sizes mean that none is missing.
  local count = call('HLEN', t.state)
  if count == call('SCARD', t.sync) then return {}, count end
  local present = {}
  local missing = {}
  for _, key in ipairs(call('SMEMBERS', t.sync)) do present[key] = true end
  local stored = call('HKEYS', t.state)
  for _, key in ipairs(stored) do
    if not present[key] then missing[#missing + 1] = key end
  end
  return missing, #stored
end
