-- The alert engine's state (alerts).

-- netq_alerts revision new-revision next-id cursor status n [condition text]*n [table host key row]...
-- Stores one step of the engine: its status, the conditions that changed (empty text deletes one), and the
-- alert rows, as in netq_observe. Fails with STALE unless `revision` is the stored one. Called by the
-- notifier that evaluates alerts.
local function save_alerts(_, args)
  local state = CONTROL .. 'alerting'
  local conditions = CONTROL .. 'alert-conditions'
  if (call('HGET', state, 'revision') or '') ~= args[1] then
    return redis.error_reply('STALE the alerts were changed by another server')
  end
  call('HSET', state, 'revision', args[2], 'next-id', args[3], 'cursor', args[4], 'status', args[5])
  local first_row = 7 + 2 * tonumber(args[6])
  for i = 7, first_row - 1, 2 do
    if args[i + 1] == '' then call('HDEL', conditions, args[i]) else call('HSET', conditions, args[i], args[i + 1]) end
  end
  local rows = {}
  for i = first_row, #args do rows[#rows + 1] = args[i] end
  return observe(nil, rows)
end

register_for_servers('netq_alerts', save_alerts, 'allow-oom')
