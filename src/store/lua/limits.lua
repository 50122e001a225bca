-- What one host may have, and all together (docs/decisions/26-limits-and-retention.md). The limits in force
-- are one text in the hash of the cluster, which every call reads anyway; netq_tend writes it each second.
-- Nothing is limited without it.
--
-- What counts is kept in the memory of this library, on the master: a batch costs no call more (kept in the
-- agent's hash it cost 9 us of 28). HSET says how many rows are new, HDEL how many are gone. How many bytes a
-- row had that is replaced, nobody knows without reading it, which costs as much as all the rest: `size` is
-- what was measured last and all that came since. Each second some hosts are measured, and those first for
-- which it matters; the agent's hash has that, for the next master and for who looks.

-- Both buckets hold what a minute brings: a full reading comes at once.
local BURST_MS = 60000
-- So long a host waits at most because it took more of the log than its share before that was short of room.
local MOST_DEBT_MS = 120000
-- When to try again, where time alone does not help.
local AGAIN_MS = 5000
local MAX_TABLE_NAME = 40
-- A host that is limited is said to be so for this long after it was last refused.
local LIMITED_MS = 60000
-- Hosts that are measured in one call because it matters, and others by turns; and how many rows are looked
-- at in a table.
local MEASURED_AT_ONCE, BY_CHANCE, SAMPLES = 40, 10, 100
-- Rows of more bytes can hide among small ones from who looks at 100: in a table that got one, all rows are
-- looked at. Of tables with more than FEW_ROWS that is done for one host a call.
local LARGE_ROW, FEW_ROWS = 8192, 1000
-- A server that did not tend for so long was not the master meanwhile: what it remembers is of before.
local NOT_MASTER_MS = 5000
-- A clock that goes back by less holds nobody up for longer than that.
local SET_BACK_MS = 1000
-- The end of a full reading goes over all rows of a table, and may delete them: a second for the most that a
-- host may have, in which the master does nothing else. Where several hosts end theirs together, it would be
-- taken for lost. So of hosts with so many rows others wait once they took more of its time than this, until
-- it was there for the rest for twice as long. By the clock, and by what it takes on a machine that is idle:
-- us a row.
local MANY_ROWS, MOST_READING_MS, LONGEST_REST_MS, LOOKED_US, DELETED_US = 1000, 1000, 10000, 0.5, 4
local TABLES = { @TABLES@ }
local TOTALS = DATA .. 'totals'

-- Since the last netq_tend: bytes of the log and of the statistics, hosts that had to come later, and why.
local since = { logged = 0, sampled = 0, refused = 0 }
-- By host: rows, size, tables ("link route "), when its buckets will be full again (spent, paced), and the
-- tables that got a large row, as keys (uneven).
local held = {}
-- Hosts to be measured, as keys; when the bucket of new hosts will be full again; when this was tended last;
-- until when the master makes up for ends of readings; the time when any of this was last looked at.
local to_measure, arrived, tended, reading_until, looked_at = {}, 0, 0, 0, 0

local limits_text, limits
local function limits_of(cluster)
  local text = cluster[5] or ''
  if text ~= limits_text then
    limits_text, limits = text, {}
    for name, amount in string.gmatch(text, '(%a+)=(%d+)') do limits[name] = tonumber(amount) end
  end
  return limits
end

-- A bucket is the time at which it will be full again: this much later for what is taken out now.
local function spend(full_at, now, amount, rate)
  return max(full_at, now) + amount * 1000 / rate
end

-- Nothing is remembered any more: of a host that is gone, or of all.
local function forget_held(host)
  if host then held[host] = nil else held, arrived, reading_until = {}, 0, 0 end
end

-- By what is remembered, everybody would wait until the clock of this server is again where it was before it
-- was set back: an hour for an hour.
local function notice_clock(now)
  if now < looked_at - SET_BACK_MS then forget_held() end
  looked_at = now
end

-- What is remembered of a host; of one that comes to this master for the first time, what was measured last.
local function held_of(host, now)
  notice_clock(now)
  local h = held[host]
  if h then return h end
  local known = call('HMGET', agent_key(host), 'rows', 'size', 'tables')
  h = { rows = tonumber(known[1] or 0), size = tonumber(known[2] or 0), tables = known[3] or '', spent = 0, paced = 0 }
  h.uneven = {}
  held[host], to_measure[host] = h, true
  return h
end

-- How many of the rows that the changes put are not stored yet. Read only near the limit.
local function new_rows(host, changes)
  local named, new = {}, 0
  for i = 1, #changes, 4 do
    local op, tbl, key = changes[i], changes[i + 1], changes[i + 2]
    if op == 'P' or op == 'S' then
      local keys = named[tbl] or {}
      named[tbl] = keys
      if not keys[key] then
        keys[key] = true
        keys[#keys + 1] = key
      end
    end
  end
  for tbl, keys in pairs(named) do
    for _, stored in ipairs(call('HMGET', DATA .. 's:' .. tbl .. ':' .. host, unpack(keys))) do
      if not stored then new = new + 1 end
    end
  end
  return new
end

-- The names of tables among these that are not among the known ones ("link route "), and how many they are.
local function new_tables(known, names)
  local new, n = '', 0
  for name in pairs(names) do
    if not find(' ' .. known, ' ' .. name .. ' ', 1, true) then new, n = new .. name .. ' ', n + 1 end
  end
  return new, n
end

-- Which limit a batch would exceed, that limit, and when to try again (ms); nil if none. `w` is the writer.
local function excess(w, changes, bytes)
  local l, h, now = limits_of(w.cluster), w.held, w.now
  if l.changes and h.spent - now > BURST_MS then return 'changes', l.changes, h.spent - now - BURST_MS end
  if l.pace and h.paced - now > BURST_MS then return 'pace', l.pace, h.paced - now - BURST_MS end
  if l.rows and changes.ends and h.rows > MANY_ROWS and reading_until - now > MOST_READING_MS then
    return 'readings', MANY_ROWS, reading_until - now - MOST_READING_MS
  end
  if changes.puts == 0 and not changes.begins then return end
  local new, n = new_tables(h.tables, changes.tables)
  if n > 0 then
    if l.tables and n + select(2, string.gsub(h.tables, ' ', '')) > l.tables then
      return 'tables', l.tables, AGAIN_MS
    end
    h.tables = h.tables .. new
    call('HSET', agent_key(w.host), 'tables', h.tables)
  end
  if l.rows and h.rows + changes.puts > l.rows and h.rows + new_rows(w.host, changes) > l.rows then
    return 'rows', l.rows, AGAIN_MS
  end
  if l.bytes and 2 * (h.size + bytes) > l.bytes then
    to_measure[w.host] = true
    if h.size + bytes > l.bytes then return 'bytes', l.bytes, AGAIN_MS end
  end
end

-- Counts what a batch was and did. `work` is lines, rows that the end of a reading looked at, and KiB;
-- `added` the rows that are more now.
local function count_in(w, changes, bytes, work, added, logged, sampled)
  local l, h = limits_of(w.cluster), w.held
  if l.changes then h.spent = spend(h.spent, w.now, work, l.changes) end
  -- Also while there is room: who took most of it is the first who waits when it is short.
  if l.fair then h.paced = min(spend(h.paced, w.now, logged + sampled, l.fair), w.now + BURST_MS + MOST_DEBT_MS) end
  h.rows = max(0, h.rows + added)
  if changes.puts > 0 then h.size = h.size + bytes end
  for _, name in ipairs(changes.large) do h.uneven[name] = true end
  since.logged, since.sampled = since.logged + logged, since.sampled + sampled
end

-- Counts the time that the end of a reading took.
local function count_reading(begun, looked, added)
  if looked <= MANY_ROWS then return end
  local now = now_ms()
  local took = max(now - begun, (looked * LOOKED_US - min(0, added) * DELETED_US) / 1000)
  -- Redis 8 and Valkey freeze TIME during a function, so there the end is estimated too.
  local ended = now > begun and now or begun + took
  reading_until = min(max(reading_until, ended) + 2 * took, now + LONGEST_REST_MS)
end

-- Refuses a batch for a limit, and writes down that, for who looks. Its agent keeps it and tries again.
local function limited(w, code, limit, wait)
  -- Whose turn comes in a second has reached nothing that anybody has to look at.
  if code ~= 'readings' then
    local key = agent_key(w.host)
    local was, first, last = match(call('HGET', key, 'limited') or '', '^(%l+) %d+ (%d+) (%d+)$')
    if was ~= code or w.now - last > LIMITED_MS then first = int(w.now) end
    call('HSET', key, 'limited', code .. ' ' .. int(limit) .. ' ' .. first .. ' ' .. int(w.now))
  end
  return redis.error_reply(format('LIMITED %s %d %d this host has reached its limit', code, limit, max(1, wait)))
end

-- Whether a host that is not known has to come later; then what it is told. Who makes up hosts must not fill
-- the lists of those who look.
local function has_to_come_later(cluster, now)
  notice_clock(now)
  local l = limits_of(cluster)
  local hosts = tonumber(call('HGET', TOTALS, 'hosts') or 0)
  local code = l.hosts and hosts >= l.hosts and 'hosts'
    or l.arrivals and spend(arrived, now, 60, l.arrivals) - now > BURST_MS and 'arrivals'
  if not code then return end
  since.refused, since.late = since.refused + 1, code .. ' ' .. int(now)
  return redis.error_reply(format('LIMITED %s %d %d no new host is taken now', code, l[code], AGAIN_MS))
end

-- Counts a host that was not known and is now; who only asks to be let in is none.
local function count_host(cluster, now)
  local l = limits_of(cluster)
  if l.arrivals then arrived = spend(arrived, now, 60, l.arrivals) end
  call('HSET', TOTALS, 'hosts', int((call('HGET', TOTALS, 'hosts') or 0) + 1))
end

-- How many rows a host has, and what they take.
local function measure(host)
  local key = agent_key(host)
  local known = call('HMGET', key, 'id', 'tables', 'rows', 'size')
  if not known[1] then return end
  local names, rows, size = {}, 0, 0
  for _, name in ipairs(TABLES) do names[name] = true end
  for name in string.gmatch(known[2] or '', '%S+') do names[name] = true end
  for name in pairs(names) do
    local state = DATA .. 's:' .. name .. ':' .. host
    local n = call('HLEN', state)
    if n > 0 then
      local is_uneven = held[host] and held[host].uneven[name]
      if is_uneven and n > FEW_ROWS then
        -- Until its turn, what was counted stands, which is never too little.
        if (since.thorough or host) ~= host then return end
        since.thorough = host
      end
      rows = rows + n
      size = size + (call('MEMORY', 'USAGE', state, 'SAMPLES', is_uneven and 0 or SAMPLES) or 0)
        + (call('MEMORY', 'USAGE', DATA .. 'sync:' .. name .. ':' .. host, 'SAMPLES', SAMPLES) or 0)
    end
  end
  if held[host] then held[host].rows, held[host].size = rows, size end
  if known[3] ~= int(rows) or known[4] ~= int(size) then call('HSET', key, 'rows', int(rows), 'size', int(size)) end
end

-- netq_tend limits                                            (cts-auth of the master, every second) Puts
-- these limits ("rows=100 changes=50 ...") in force, and measures hosts. Returns how many bytes were written
-- to the log and to the statistics since the last time, and how many hosts there are.
local function tend(_, args)
  local hosts, now = call('SCARD', DATA .. 'hosts'), now_ms()
  if now - tended > NOT_MASTER_MS then forget_held() end
  tended = now
  if call('HGET', CONTROL .. 'cluster', 'limits') ~= args[1] then
    call('HSET', CONTROL .. 'cluster', 'limits', args[1])
  end
  -- Who raises a limit does not wait for what was taken out of the bucket before.
  local before = limits or {}
  local after = limits_of({ false, false, false, false, args[1] })
  if before.arrivals ~= after.arrivals then arrived = 0 end
  if before.changes ~= after.changes then
    for _, h in pairs(held) do h.spent = 0 end
  end
  call('HSET', TOTALS, 'hosts', int(hosts))
  if since.refused > 0 then
    local refused = tonumber(call('HGET', TOTALS, 'refused') or 0)
    call('HSET', TOTALS, 'refused', int(refused + since.refused), 'late', since.late)
  end
  local n = 0
  for host in pairs(to_measure) do
    n = n + 1
    if n > MEASURED_AT_ONCE then break end
    measure(host)
    to_measure[host] = nil
  end
  for _, host in ipairs(call('SRANDMEMBER', DATA .. 'hosts', BY_CHANCE)) do measure(host) end
  local said = { int(since.logged), int(since.sampled), int(hosts) }
  since = { logged = 0, sampled = 0, refused = 0 }
  return said
end

-- netq_limit name amount           (cts-auth of the master) Sets a limit; '' has the one that the software
-- has.
local function limit(_, args)
  if args[2] == '' then call('HDEL', CONTROL .. 'limits', args[1])
  else call('HSET', CONTROL .. 'limits', args[1], args[2]) end
  return 'OK'
end

register_for_servers('netq_tend', tend, 'allow-oom')
register_for_servers('netq_limit', limit, 'allow-oom')
