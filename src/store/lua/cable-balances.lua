-- The verdicts on the cables (tables/link/cable-balance.ts). Called by the notifier that evaluates alerts.

-- netq_cable_balances [host key row]...
-- Stores rows of the receiving hosts; an empty row is a deletion. Each difference is logged with batch number
-- 0. A host that has been removed in the meantime is skipped.
local function put_cable_balances(_, args)
  local now = int(now_ms())
  for i = 1, #args, 3 do
    if not args[i + 2] or not find(args[i + 1], '^[^\t\n]+$') or find(args[i + 2], '[\t\n]') then
      return refused_error('a cable balance has an invalid key or row')
    end
  end
  for i = 1, #args, 3 do
    local host = args[i]
    local key = args[i + 1]
    local row = args[i + 2]
    local state = DATA .. 's:cable-balance:' .. host
    if call('SISMEMBER', DATA .. 'hosts', host) == 1 and strip_timestamps(call('HGET', state, key)) ~= row then
      if row == '' then
        call('HDEL', state, key)
        log_changes(host, '0', '0', now, 'D\tcable-balance\t' .. key)
      else
        call('HSET', state, key, now .. ' ' .. now .. ' ' .. row)
        log_changes(host, '0', '0', now, 'P\tcable-balance\t' .. key .. '\t' .. row)
      end
    end
  end
  return 'OK'
end

register_for_servers('netq_cable_balances', put_cable_balances)
