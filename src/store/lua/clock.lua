-- What the master's heartbeat notes about its clock, so that a wrong one deletes nothing and blocks nothing.

-- Heartbeats that are further apart, in either direction, mean an outage or a clock step.
local MAX_HEARTBEAT_PAUSE_MS = 5000
-- IDs that lead the clock by no more than this stand still until it has caught up.
local MAX_IDLE_LEAD_MS = 60000
-- Entries trimmed from a stream per call. Redis' default of 10,000 is less than a few hosts can write in a
-- second, while freeing a million blocks Redis long enough to trigger a failover.
local MAX_TRIM_ENTRIES = 200000

local function last_id(stream)
  if call('EXISTS', stream) == 0 then return '0-0' end
  local info = call('XINFO', 'STREAM', stream)
  for i = 1, #info, 2 do
    if info[i] == 'last-generated-id' then return info[i + 1] end
  end
end

-- Converts an agent's time. After a step of the master's clock, `shift` is outdated until the next heartbeat.
local function to_master_time(agent_time, shift, now)
  return abs(now - agent_time) <= 1000 and agent_time or agent_time + shift
end

local function read_pair(field)
  local first, second = match(call('HGET', CONTROL .. 'cluster', field) or '0 0', '^(%d+) (%-?%d+)$')
  return tonumber(first), tonumber(second)
end

-- Returns how much of the clock's reading comes from recent jumps, which may yet be undone. It is negative
-- after a step back. store/read/store-clock.ts derives the settled time from it.
local function unsettled_ms(time)
  local jumped_at, size = read_pair('clock-jump')
  return abs(time - jumped_at) < @CLOCK_SETTLE_MS@ and size or 0
end

-- Notes the time since the last heartbeat. Returns it, or nil if the clock has jumped.
local function follow_clock(now, previous)
  local elapsed = now - previous
  if abs(elapsed) <= MAX_HEARTBEAT_PAUSE_MS then return max(0, elapsed) end
  call('HSET', CONTROL .. 'cluster', 'clock-jump', int(now) .. ' ' .. int(unsettled_ms(previous) + elapsed))
end

-- Stream IDs never decrease, so they lead a clock that was set back. This keeps them moving at its pace, so
-- that the difference of two IDs is an age again, without the jumps between them. Returns their lead.
local function advance_stream(name, now, elapsed)
  local cluster = CONTROL .. 'cluster'
  local stream = DATA .. name
  local newest = tonumber(match(last_id(stream), '^%d+'))
  local previous = read_pair(name .. '-position')
  local position = max(now, newest)
  if newest - now > MAX_IDLE_LEAD_MS then
    position = max(newest, previous + (elapsed or 0))
    if position > newest then call('XSETID', stream, int(position) .. '-0') end
  end
  call('HSET', cluster, name .. '-position', int(position) .. ' ' .. int(position - now))
  if previous > 0 and position - previous > MAX_HEARTBEAT_PAUSE_MS then
    local _, skipped = read_pair(name .. '-jump')
    call('HSET', cluster, name .. '-jump', int(position) .. ' ' .. int(skipped + position - previous))
  end
  return position - now
end

-- Trims the entries of the log or the statistics that were written before `keep_from`, by the master's clock.
local function trim_stream(name, keep_from, lead)
  local cluster = CONTROL .. 'cluster'
  local stream = DATA .. name
  local cutoff = keep_from + lead
  local jump_end, skipped = read_pair(name .. '-jump')
  if cutoff < jump_end then
    cutoff = cutoff - skipped
  elseif skipped > 0 then
    call('HDEL', cluster, name .. '-jump')
  end
  if cutoff <= 0 then return end
  -- Record the newest entry that may be trimmed: a consumer that has not reached it has missed entries.
  -- XRANGE goes first, because an XREVRANGE that finds nothing walks the whole stream.
  if name == 'log' and call('XRANGE', stream, '-', int(cutoff - 1), 'COUNT', 1)[1] then
    call('HSET', cluster, 'log-lost', call('XREVRANGE', stream, int(cutoff - 1), '-', 'COUNT', 1)[1][1])
  end
  call('XTRIM', stream, 'MINID', '~', int(cutoff), 'LIMIT', MAX_TRIM_ENTRIES)
end
