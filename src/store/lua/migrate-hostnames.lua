-- For cts-auth: hosts that are stored under another spelling than their canonical one (host_in). Version
-- f0105f5 took names letter by letter, and so have its backups.

-- Renames one, with all that it has. Of two hosts that are one now, that stays which was heard last; the
-- other is decommissioned, and its agent, if it lives, is refused.
local function rename_host(from, to, keys_of)
  local hosts = DATA .. 'hosts'
  if call('SISMEMBER', hosts, to) == 1 then
    local function seen(host) return tonumber(call('HGET', agent_key(host), 'seen') or 0) end
    local loser = seen(to) > seen(from) and from or to
    local mark = call('HGET', agent_key(loser), 'mark') or '0'
    for _, key in ipairs(keys_of[loser] or {}) do call('UNLINK', key) end
    log_changes(loser, mark, '0', int(now_ms()), 'X\tdecommissioned', {})
    if loser == from then return end
  end
  for _, key in ipairs(keys_of[from] or {}) do call('RENAME', key, sub(key, 1, #key - #from) .. to) end
  call('SADD', hosts, to)
  -- What the notifier knows of it: it is not gone, and not new.
  local observed = CONTROL .. 'observed'
  for _, field in ipairs(call('HKEYS', observed)) do
    local tbl, host, key = match(field, '^([^\t]*)\t([^\t]*)\t(.*)$')
    if host == from then
      call('HSET', observed, tbl .. '\t' .. to .. '\t' .. (key == from and to or key), call('HGET', observed, field))
      call('HDEL', observed, field)
    end
  end
end

-- Gives all hosts their canonical names.
local function name_hosts()
  local wrong = {}
  for _, host in ipairs(call('SMEMBERS', DATA .. 'hosts')) do
    if host_in(host) ~= host then wrong[#wrong + 1] = host end
  end
  if #wrong == 0 then return 0 end
  local keys_of = {}
  for _, key in ipairs(call('KEYS', DATA .. '*:*')) do
    local host = match(key, ':([^:]+)$')
    keys_of[host] = keys_of[host] or {}
    keys_of[host][#keys_of[host] + 1] = key
  end
  table.sort(wrong)
  for _, from in ipairs(wrong) do
    local to = host_in(from)
    call('SREM', DATA .. 'hosts', from)
    if to then
      rename_host(from, to, keys_of)
      keys_of[to] = {}
      for _, key in ipairs(call('KEYS', DATA .. '*:' .. to)) do keys_of[to][#keys_of[to] + 1] = key end
    end
  end
  return #wrong
end

-- netq_names                            (cts-auth of the master, in one transaction with the library's load)
-- Gives all hosts their canonical names, before an agent can say hello under one. Returns how many had
-- another.
register_for_servers('netq_names', name_hosts, 'allow-oom')
