-- A migration from store format 1 (store/migrations), in which a host may be stored under a non-canonical
-- name (see canonical_host).

-- Renames a host and all its keys. If two hosts map to the same name, the one seen last wins. The other is
-- decommissioned, and its agent is rejected if it is still running.
local function rename_host(from, to, keys_by_host)
  local hosts = DATA .. 'hosts'
  if call('SISMEMBER', hosts, to) == 1 then
    local function seen(host) return tonumber(call('HGET', agent_key(host), 'seen') or 0) end
    local loser = seen(to) > seen(from) and from or to
    local last_seq = call('HGET', agent_key(loser), 'mark') or '0'
    for _, key in ipairs(keys_by_host[loser] or {}) do call('UNLINK', key) end
    log_changes(loser, last_seq, '0', int(now_ms()), 'X\tdecommissioned')
    if loser == from then return end
  end
  for _, key in ipairs(keys_by_host[from] or {}) do call('RENAME', key, sub(key, 1, #key - #from) .. to) end
  call('SADD', hosts, to)
  -- Move the notifier's observations too, so that it reports neither a removed nor a new host.
  local observed = CONTROL .. 'observed'
  for _, field in ipairs(call('HKEYS', observed)) do
    local tbl, host, key = match(field, '^([^\t]*)\t([^\t]*)\t(.*)$')
    if host == from then
      call('HSET', observed, tbl .. '\t' .. to .. '\t' .. (key == from and to or key), call('HGET', observed, field))
      call('HDEL', observed, field)
    end
  end
end

local function migrate_hostnames()
  local non_canonical = {}
  for _, host in ipairs(call('SMEMBERS', DATA .. 'hosts')) do
    if canonical_host(host) ~= host then non_canonical[#non_canonical + 1] = host end
  end
  if #non_canonical == 0 then return 0 end
  local keys_by_host = {}
  for _, key in ipairs(call('KEYS', DATA .. '*:*')) do
    local host = match(key, ':([^:]+)$')
    keys_by_host[host] = keys_by_host[host] or {}
    keys_by_host[host][#keys_by_host[host] + 1] = key
  end
  table.sort(non_canonical)
  for _, from in ipairs(non_canonical) do
    local to = canonical_host(from)
    call('SREM', DATA .. 'hosts', from)
    if to then
      rename_host(from, to, keys_by_host)
      keys_by_host[to] = {}
      for _, key in ipairs(call('KEYS', DATA .. '*:' .. to)) do keys_by_host[to][#keys_by_host[to] + 1] = key end
    end
  end
  return #non_canonical
end

-- netq_names
-- Gives all hosts their canonical names, and returns the number renamed. It runs in the transaction of
-- the migration, because an agent that said hello in between would start over as a new host.
register_for_servers('netq_names', migrate_hostnames, 'allow-oom')
