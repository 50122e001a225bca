-- The labels that are set on the servers. Called by cts-auth on the master.

-- netq_labels previous-revision revision text
-- Replaces all labels (settings/labels/schema.ts), unless they have changed since the caller read
-- them. Returns OK, or otherwise TAKEN.
local function replace_labels(_, args)
  local hash = CONTROL .. 'labels'
  if (call('HGET', hash, 'revision') or '') ~= args[1] then return 'TAKEN' end
  call('HSET', hash, 'revision', args[2], 'text', args[3])
  return 'OK'
end

register_for_servers('netq_labels', replace_labels, 'allow-oom')
