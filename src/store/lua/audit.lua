-- The audit log (protocol/access/audit-events.ts). Called by cts-auth on the master.

local AUDIT_STATE = CONTROL .. 'audit-state'
local AUDIT_SENDERS = CONTROL .. 'audit-senders'
local HOUR_MS = 3600000

local function audit_stream(category)
  return CONTROL .. 'audit:' .. category
end

local function first_entry_ms(stream)
  local entry = call('XRANGE', stream, '-', '+', 'COUNT', 1)[1]
  return entry and tonumber(match(entry[1], '^%d+'))
end

-- netq_audit [sender sequence category max-entries text]...
-- Appends entries. One whose sequence number is not above its sender's last has been stored before.
local function append_audit(_, args)
  local now = int(now_ms())
  for i = 1, #args, 5 do
    local sender = args[i]
    local sequence = tonumber(args[i + 1])
    local category = args[i + 2]
    local last = tonumber(match(call('HGET', AUDIT_SENDERS, sender) or '0', '^%d+'))
    if sequence > last then
      local stream = audit_stream(category)
      call('XADD', stream, '*', 'e', args[i + 4])
      if call('XTRIM', stream, 'MAXLEN', args[i + 3]) > 0 then
        call('HSET', AUDIT_STATE, 'full:' .. category, int(first_entry_ms(stream)))
      end
    end
    -- Also for a duplicate: the caller's WAIT covers only what this call writes, and everything before it.
    call('HSET', AUDIT_SENDERS, sender, int(max(sequence, last)) .. ' ' .. now)
  end
  return 'OK'
end

-- netq_audit_expire cutoff [category]...
-- Deletes the entries from before the cutoff, but at most an hour of them, so that a wrong clock or a
-- mistyped limit does not erase the log at once.
local function expire_audit(_, args)
  local oldest = math.huge
  for i = 2, #args do oldest = min(oldest, first_entry_ms(audit_stream(args[i])) or oldest) end
  local cutoff = min(tonumber(args[1]), oldest + HOUR_MS)
  if cutoff <= oldest then return 'OK' end
  for i = 2, #args do call('XTRIM', audit_stream(args[i]), 'MINID', int(cutoff)) end
  call('HSET', AUDIT_STATE, 'expired', int(cutoff))
  local senders = call('HGETALL', AUDIT_SENDERS)
  for i = 1, #senders, 2 do
    if tonumber(match(senders[i + 1], '%d+$')) < cutoff then call('HDEL', AUDIT_SENDERS, senders[i]) end
  end
  return 'OK'
end

-- netq_audit_state [field text]...
-- Sets the progress of forwarding. Empty text deletes the field.
local function set_audit_state(_, args)
  for i = 1, #args, 2 do
    if args[i + 1] == '' then call('HDEL', AUDIT_STATE, args[i]) else call('HSET', AUDIT_STATE, args[i], args[i + 1]) end
  end
  return 'OK'
end

register_for_servers('netq_audit', append_audit, 'allow-oom')
register_for_servers('netq_audit_expire', expire_audit, 'allow-oom')
register_for_servers('netq_audit_state', set_audit_state, 'allow-oom')
