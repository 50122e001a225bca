-- For the notifier: what the servers see themselves, what was told, and its settings.

-- netq_observe [table host key row]...                              (the notifier of the master) What the
-- servers themselves see of the agents and of each other; a row '' is gone. What differs from the last time
-- goes to the log, as a change with the batch number 0. Returns how many did.
local function observe(_, args)
  local now, differing = int(now_ms()), 0
  for i = 1, #args, 4 do
    local tbl, host, key, row = args[i], args[i + 1], args[i + 2], args[i + 3]
    local field = tbl .. '\t' .. host .. '\t' .. key
    local old = call('HGET', CONTROL .. 'observed', field) or ''
    if old ~= row then
      differing = differing + 1
      local line = tbl .. '\t' .. key
      if row == '' then
        call('HDEL', CONTROL .. 'observed', field)
        line = 'D\t' .. line
      else
        call('HSET', CONTROL .. 'observed', field, row)
        line = 'P\t' .. line .. '\t' .. row
      end
      log_changes(host, '0', '0', now, line, { old })
    end
  end
  return differing
end

-- netq_notified integration cursor [record]...                         (the notifier of the master) This
-- integration was told of all up to the cursor. Without records nothing new was sent: a proof that the master
-- can still be written to.
local function notified(_, args)
  call('HSET', CONTROL .. 'cursors', args[1], args[2])
  for i = 3, #args do
    call('XADD', CONTROL .. 'notifications', 'MAXLEN', '~', '10000', '*', 'n', args[i])
  end
  return 'OK'
end

-- Whether two ids are of one event. Every server that tells of a stop of writes names it by the last mark
-- that it saw itself (<word>-<ms>...), and they look at different moments; two stops are further apart than
-- they are told after, 8 s.
local function same_event(a, b)
  if a == b then return true end
  local word, ms, rest = match(a, '^(%a+)%-(%d+)(.*)$')
  local other, other_ms, other_rest = match(b, '^(%a+)%-(%d+)(.*)$')
  return word ~= nil and word == other and rest == other_rest and abs(ms - other_ms) <= 5000
end

-- netq_record [integration event record]...                          (the notifier of any server, after a
-- stop of writes) What was sent while nothing could be written. Several servers may have told of the same
-- event, and one may record it twice: it is there once.
local function record(_, args)
  for i = 1, #args, 3 do
    local known = false
    for _, entry in ipairs(call('XREVRANGE', CONTROL .. 'notifications', '+', '-', 'COUNT', 1000)) do
      local one = decode(entry[2][2])
      known = known or one.integration == args[i] and same_event(one.event.id, args[i + 1])
    end
    if not known then
      call('XADD', CONTROL .. 'notifications', 'MAXLEN', '~', '10000', '*', 'n', args[i + 2])
    end
  end
  return 'OK'
end

-- netq_settings version text [integration]...                         (cts-auth of a server where they were
-- edited) The notifier's settings, made from those of this version; STALE if that is not the newest. Returns
-- the new version. An integration that is new is told of what is in the log from this moment on; how far one
-- was told that is no more, is forgotten.
local function settings(_, args)
  local known = call('HGET', CONTROL .. 'settings', 'version') or '0'
  if known ~= args[1] then
    return redis.error_reply('STALE the settings of the notifier have been changed meanwhile, to version ' .. known)
  end
  call('HSET', CONTROL .. 'settings', 'version', int(tonumber(known) + 1), 'text', args[2])
  local named, cursors = {}, CONTROL .. 'cursors'
  for i = 3, #args do named[args[i]] = true end
  for _, name in ipairs(call('HKEYS', cursors)) do
    if named[name] then named[name] = nil else call('HDEL', cursors, name) end
  end
  local last = call('XREVRANGE', DATA .. 'log', '+', '-', 'COUNT', 1)[1]
  for name in pairs(named) do call('HSET', cursors, name, last and last[1] or '0-0') end
  return tonumber(known) + 1
end

register_for_servers('netq_observe', observe, 'allow-oom')
register_for_servers('netq_notified', notified, 'allow-oom')
register_for_servers('netq_record', record, 'allow-oom')
register_for_servers('netq_settings', settings, 'allow-oom')
