-- Each host's latest samples (protocol/stats/samples.ts), read by store/read/latest-samples.ts.
--
-- DATA samples:<host>  HASH  <kind>           "<time> <JSON>"; for interfaces "<time> <stream entry ID>..."
--                            <kind>:time      that time alone, so that readers can poll for changes
--                            <kind>:previous  the sample before, for the kinds that are counters
--                            interfaces:baseline, interfaces:checkpoint: older samples, see below

local samples_key
local clamp_sample_time
local index_interface_sample
-- The block keeps the other locals out of the library's chunk, for which Lua allows only 200.
do
local MAX_DOCUMENT_BYTES = { @DOCUMENT_BYTES@ }
-- An agent splits a sample into batches of this many interfaces (protocol/core/batch.ts).
local INTERFACES_PER_BATCH = 500
local MAX_SAMPLE_PARTS = 4
local MAX_PART_DELAY_MS = 1000
-- The checkpoint replaces the baseline at this age, so the baseline is 2.5 to 5 minutes old.
local CHECKPOINT_AGE_MS = 150000

function samples_key(host)
  return DATA .. 'samples:' .. host
end

-- A time in the future means that the agent's clock changed since its last heartbeat.
function clamp_sample_time(time, now)
  return (time < 0 or time > now + SKEW_LIMIT_MS + SKEW_JITTER_MS) and now or time
end

local function parse_sample_time(stored)
  return tonumber(match(stored, '^%d+'))
end

-- Makes a statistics entry the host's latest interface sample. Only its ID is stored, so that the counters
-- are not replicated twice.
function index_interface_sample(host, id, time, count)
  local key = samples_key(host)
  local fields = call('HMGET', key, 'interfaces', 'interfaces:checkpoint', 'interfaces:parts')
  local latest = fields[1]
  local checkpoint = fields[2]
  local parts = tonumber(fields[3] or 0)
  local is_continued = latest and parts > 0 and abs(time - parse_sample_time(latest)) < MAX_PART_DELAY_MS
  if is_continued and parts >= MAX_SAMPLE_PARTS then return end
  -- The number of full batches in the latest sample, if it may continue.
  parts = count == INTERFACES_PER_BATCH and (is_continued and parts or 0) + 1 or 0
  if is_continued then
    -- Readers notice the added part by its time.
    local later = int(parse_sample_time(latest) + 1)
    call('HSET', key, 'interfaces', later .. match(latest, ' .*') .. ' ' .. id, 'interfaces:time', later,
      'interfaces:parts', parts)
    return
  end
  call('HSET', key, 'interfaces', int(time) .. ' ' .. id, 'interfaces:time', int(time), 'interfaces:parts', parts)
  if not latest then return end
  call('HSET', key, 'interfaces:previous', latest)
  if not checkpoint or abs(time - parse_sample_time(checkpoint)) >= CHECKPOINT_AGE_MS then
    -- After a pause in the samples, the checkpoint is too old to be the baseline.
    local is_recent = checkpoint and abs(time - parse_sample_time(checkpoint)) < 2 * CHECKPOINT_AGE_MS
    call('HSET', key, 'interfaces:checkpoint', latest, 'interfaces:baseline', is_recent and checkpoint or latest)
  end
end

local function delete_samples(key, kind)
  call('HDEL', key, kind, kind .. ':time', kind .. ':previous', kind .. ':baseline', kind .. ':checkpoint')
end

-- Returns the size of a host's documents of the other kinds.
local function measure_others(key, kind)
  local bytes = 0
  for other in pairs(MAX_DOCUMENT_BYTES) do
    if other ~= kind then bytes = bytes + #(call('HGET', key, other) or '') end
  end
  return bytes
end

-- netq_sample host session kind agent-time document
-- Replaces the host's latest sample of a kind, or deletes it if the document is empty. Like a heartbeat, a
-- sample is neither numbered nor logged. Readers validate the fields of the document.
-- Errors, after which the sample was not stored: REFUSED reason; LIMITED code limit ms; FOREIGN.
local function put_sample(_, args)
  local host = canonical_host(args[1])
  local kind = args[3]
  local agent_time = parse_uint(args[4])
  local document = args[5]
  if not host then return refused_error('invalid hostname') end
  local max_bytes = kind == 'interfaces' and 0 or MAX_DOCUMENT_BYTES[kind or '']
  if not max_bytes or not agent_time or not document then return refused_error('malformed sample') end
  if #document > max_bytes then return refused_error('the sample is larger than ' .. max_bytes .. ' bytes') end
  local fields = call('HMGET', agent_key(host), 'session', 'shift')
  if not fields[1] or fields[1] ~= args[2] then return foreign_error(host) end
  local key = samples_key(host)
  local cluster = read_cluster()
  local now = now_ms()
  local fence_error = check_fence(cluster)
  if fence_error then return fence_error end
  if document == '' then
    delete_samples(key, kind)
    return 'OK'
  end
  local writer = { key = agent_key(host), host = host, now = now, quotas = get_quotas(cluster, host),
    usage = load_usage(host, now) }
  local batch = { puts = 0 }
  local code, limit, wait = find_exceeded_limit(writer, batch)
  local share = writer.quotas.bytes
  local size = writer.usage.size - writer.usage.kept_size
  if not code and share and size + #document + measure_others(key, kind) > share then
    -- Memory is short, and rows matter more.
    delete_samples(key, kind)
    code, limit, wait = 'bytes', share, RETRY_MS
  end
  -- Not recorded like a throttled batch, because the host's tables are still current.
  if code then return redis.error_reply(format('LIMITED %s %d %d this host has reached a limit', code, limit, wait)) end
  charge_batch(writer, batch, #document, 1 + #document / 1024, 0, 0, 0)
  if byte(document) ~= 123 or not is_json(document) then return refused_error('the sample is not a JSON object') end
  local time = int(clamp_sample_time(to_master_time(agent_time, tonumber(fields[2] or 0), now), now))
  local previous = kind == 'hardware' and call('HGET', key, kind)
  if previous and match(previous, '^%d+') ~= time then call('HSET', key, kind .. ':previous', previous) end
  call('HSET', key, kind, time .. ' ' .. document, kind .. ':time', time)
  return 'OK'
end

register('netq_sample', put_sample)
end
