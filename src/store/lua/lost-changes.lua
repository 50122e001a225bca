-- Dates the batches that an agent reports as lost. A gap line has only their numbers, so the period begins
-- when the store last had all of the host's changes, and ends with the full sync that restores its state.

-- The histories copy each loss within seconds, so a host needs only its latest ones.
local MAX_LOSSES = 4
local MAX_LOSS_REASON_BYTES = 200
-- An agent syncs table by table. Syncs that end within this time of each other are one repair.
local SYNC_PAUSE_MS = 10000

-- Returns the start of a loss. A host that is new to the store may have reported since its agent started.
local function find_loss_start(writer, changed)
  if writer.last_seq > 0 and writer.complete then return min(writer.complete, changed) end
  local info = call('HGET', writer.key, 'info')
  local started = info and tonumber(match(info, '"agentStart":(%d+)'))
  return started and started > 0 and max(0, min(started + writer.shift, changed)) or changed
end

-- Adds a loss to the host's list (protocol/core/lost-changes.ts), unless the last one is still open.
local function record_loss(writer, line, changed)
  local losses = decode(call('HGET', writer.key, 'lost') or '[]')
  if losses[1] and not losses[#losses].repairedAt then return end
  local restored = match(call('HGET', CONTROL .. 'cluster', 'restored') or '', '^%S+ (%d+)')
  losses[#losses + 1] = { from = find_loss_start(writer, changed), reportedAt = writer.now,
    reason = sub(match(line, '[^\t]*$'), 1, MAX_LOSS_REASON_BYTES), restoredAt = tonumber(restored or ''),
    isNewHost = writer.last_seq == 0 or nil }
  if #losses > MAX_LOSSES then table.remove(losses, 1) end
  call('HSET', writer.key, 'lost', cjson.encode(losses))
end

-- Ends the host's last loss. Called at the end of each table's full sync.
local function record_repair(writer)
  local text = call('HGET', writer.key, 'lost')
  if not text then return end
  local losses = decode(text)
  local last = losses[#losses]
  if last.repairedAt and abs(writer.now - last.repairedAt) > SYNC_PAUSE_MS then return end
  last.repairedAt = writer.now
  call('HSET', writer.key, 'lost', cjson.encode(losses))
end
