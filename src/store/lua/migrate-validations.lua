-- A migration from store format 1 (store/migrations), in which the notifier stored each run of a validation.

-- netq_retire_runs
-- Deletes the latest runs, which the history keeps. That resolves what a failed one has sent. The start of a
-- failure passes to the validation's record (protocol/checks/verdict-record.ts).
local function retire_runs(keys)
  local observed = CONTROL .. 'observed'
  for _, field in ipairs(call('HKEYS', observed)) do
    local subject = match(field, '^cluster\tcluster\t(validation .*)')
    if subject then
      local run = call('HGET', observed, field)
      observe(keys, { 'cluster', 'cluster', subject, '' })
      local since = match(run, ',"since":%d+')
      if since then
        local key = 'verdict ' .. subject
        local record = call('HGET', observed, 'cluster\tcluster-verdicts\t' .. key) or run
        observe(keys, { 'cluster', 'cluster-verdicts', key, (string.gsub(record, ',"since":%d+', since)) })
        -- An alert engine that is running must load the record again.
        call('HDEL', CONTROL .. 'alerting', 'revision')
      end
    end
  end
  return 'OK'
end

register_for_servers('netq_retire_runs', retire_runs, 'allow-oom')
