-- Buffered access to one table of one host while a batch is applied.

-- Strips the timestamps from a stored value, and returns the row as the agent sent it; '' if there is none.
local function strip_timestamps(stored)
  if not stored then return '' end
  local first = find(stored, ' ', 1, true)
  return sub(stored, find(stored, ' ', first + 1, true) + 1)
end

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

-- Opens a table for the duration of a batch. Consecutive puts or deletions are buffered and written in one
-- command, so at most one of `puts` and `deletes` is non-empty. `rows` caches the stored values of the keys
-- in the batch (false if absent). It is nil unless needed, for comparing in a full sync or for logging
-- previous rows for events. `synced_keys` buffers the keys to add to the full sync's set.
local function open_table(host, tbl, changes)
  local t = {
    state = DATA .. 's:' .. tbl .. ':' .. host,
    sync = DATA .. 'sync:' .. tbl .. ':' .. host,
    has_events = EVENT_TABLES[tbl],
    puts = {},
    deletes = {},
    synced_keys = {},
    added = 0,
    is_syncing = changes.active_syncs[tbl],
  }
  if not t.has_events and not changes.has_sync_rows then return t end
  t.rows = {}
  local keys = {}
  for i = 1, #changes, 4 do
    local key = changes[i + 2]
    if changes[i + 1] == tbl and key and t.rows[key] == nil then
      t.rows[key] = false
      keys[#keys + 1] = key
    end
  end
  if #keys > 0 then
    for i, stored in ipairs(call('HMGET', t.state, unpack(keys))) do t.rows[keys[i]] = stored end
  end
  return t
end

local function flush_puts(t)
  if #t.puts == 0 then return end
  t.added = t.added + call_chunked('HSET', t.state, t.puts)
  t.puts = {}
end

local function flush_table(t)
  flush_puts(t)
  t.added = t.added - call_chunked('HDEL', t.state, t.deletes)
  -- Remove deleted keys from the sync set, or rows that come and go during a sync would grow it forever.
  if t.is_syncing then call_chunked('SREM', t.sync, t.deletes) end
  call_chunked('SADD', t.sync, t.synced_keys)
  t.deletes, t.synced_keys = {}, {}
end

local function put(t, key, stored)
  if #t.deletes > 0 then flush_table(t) end
  local n = #t.puts
  t.puts[n + 1], t.puts[n + 2] = key, stored
  if t.rows then t.rows[key] = stored end
end

local function delete(t, key)
  if t.is_syncing and #t.synced_keys > 0 then flush_table(t) else flush_puts(t) end
  t.deletes[#t.deletes + 1] = key
  if t.rows then t.rows[key] = false end
end

-- Returns the stored keys that a completed full sync did not list, and the number of keys scanned.
local function find_missing_keys(t)
  local present, missing = {}, {}
  for _, key in ipairs(call('SMEMBERS', t.sync)) do present[key] = true end
  local stored = call('HKEYS', t.state)
  for _, key in ipairs(stored) do
    if not present[key] then missing[#missing + 1] = key end
  end
  return missing, #stored
end
