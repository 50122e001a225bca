-- A migration from store format 1 (store/migrations), in which every known host counted as accepted.

-- netq_mark_unaccepted
-- Marks the hosts that have no secret as unaccepted, and reports those that stay accepted in one event.
local function mark_unaccepted(keys)
  local accepted = {}
  for _, host in ipairs(call('SMEMBERS', DATA .. 'hosts')) do
    local owner = call('HGET', OWNERS, host)
    if not owner then
      call('HSET', UNACCEPTED, host, '-')
    elseif owner ~= POLLED_OWNER and owner ~= REVOKED_OWNER and owner ~= call('HGET', REVOKED, host) then
      accepted[#accepted + 1] = host
    end
  end
  if #accepted == 0 then return 'OK' end
  table.sort(accepted)
  observe(keys, { 'cluster', 'cluster', 'accepted', '{"hosts":"' .. concat(accepted, ' ') .. '"}' })
  return 'OK'
end

register_for_servers('netq_mark_unaccepted', mark_unaccepted, 'allow-oom')
