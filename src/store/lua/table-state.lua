-- The rows of one table of a host, while a batch is carried out: docs/architecture.md, "The batch".

-- A row as the agent wrote it, from what is stored; '' if nothing is.
local function row_of(stored)
  if not stored then return '' end
  local first = find(stored, ' ', 1, true)
  return sub(stored, find(stored, ' ', first + 1, true) + 1)
end

-- Calls a command on a key with any number of arguments: unpack takes 8000 at most. Returns the sum of what
-- it answers.
local AT_ONCE = 4000
local function call_with_all(command, key, all)
  local sum = 0
  for from = 1, #all, AT_ONCE do
    sum = sum + call(command, key, unpack(all, from, min(from + AT_ONCE - 1, #all)))
  end
  return sum
end

-- A table that a batch is about, while the batch is carried out. Puts and deletions are gathered, each kind
-- by itself, so that a run of them is one call: `set` or `gone` waits to be written, never both. `rows` is
-- what is stored under the keys that the batch names (false: nothing), nil where nobody needs it: only full
-- readings compare, and only the notifier is told rows before. `seen` are the keys of the full reading to
-- note.
local function open_table(host, tbl, changes)
  local t = {
    state = DATA .. 's:' .. tbl .. ':' .. host,
    sync = DATA .. 'sync:' .. tbl .. ':' .. host,
    told = TOLD[tbl],
    set = {},
    gone = {},
    seen = {},
    added = 0,
  }
  t.reading = changes.readings[tbl]
  if not t.told and not changes.compared then return t end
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

local function write_puts(t)
  if #t.set == 0 then return end
  t.added = t.added + call_with_all('HSET', t.state, t.set)
  t.set = {}
end

local function write_table(t)
  write_puts(t)
  t.added = t.added - call_with_all('HDEL', t.state, t.gone)
  -- What is gone is not kept among what was seen: rows that come and go during a reading would make a set of
  -- any size.
  if t.reading then call_with_all('SREM', t.sync, t.gone) end
  call_with_all('SADD', t.sync, t.seen)
  t.gone, t.seen = {}, {}
end

local function put(t, key, stored)
  if #t.gone > 0 then write_table(t) end
  local n = #t.set
  t.set[n + 1], t.set[n + 2] = key, stored
  if t.rows then t.rows[key] = stored end
end

local function delete(t, key)
  if t.reading and #t.seen > 0 then write_table(t) else write_puts(t) end
  t.gone[#t.gone + 1] = key
  if t.rows then t.rows[key] = false end
end

-- The keys that are stored and were not in the full reading, which is whole; and how many keys were looked
-- at.
local function missing_in_reading(t)
  local present, missing = {}, {}
  for _, key in ipairs(call('SMEMBERS', t.sync)) do present[key] = true end
  local stored = call('HKEYS', t.state)
  for _, key in ipairs(stored) do
    if not present[key] then missing[#missing + 1] = key end
  end
  return missing, #stored
end
