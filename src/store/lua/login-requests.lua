-- Grants logins.
--
-- An agent without a login may touch no key. So its hello waits in the library's memory until cts-auth runs
-- it with its own rights, and a repeated hello gets the result. The agent needs no other port, and its secret
-- reaches neither a disk nor a replica. A restart or a failover only makes it ask again.

-- Requests beyond the limit are dropped, and repeated by their agents.
local MAX_REQUESTS = 500
local MAX_REQUEST_BYTES = 4096
-- An older request is from before a failover. Its agent may have a newer session.
local REQUEST_TTL_MS = 2000
-- Results are kept in two generations, each up to this size and age.
local MAX_RESULTS = 2000
local RESULT_TTL_MS = 15000

local requests = {}
local request_count = 0
local results = {}
local result_count = 0
local results_since = 0
local older_results = {}

-- Identifies what a hello asks for, without its session, time and address. Returns nil if it is too large.
local function identify_request(args)
  local text = concat({ args[1], args[2], args[5] or '', args[7] or '', args[8] or '', args[9] or '',
    args[10] or '' }, '\n')
  return #args <= 10 and #text + #(args[6] or '') <= MAX_REQUEST_BYTES and redis.sha1hex(text) or nil
end

local function take_result(id)
  local result = results[id] or older_results[id]
  results[id], older_results[id] = nil, nil
  return result
end

local function needs_login(reply)
  return reply.err and sub(reply.err, 1, 8) == 'NOLOGIN '
end

-- netq_hello host id session agent-time secret [address [token [former-names [verifiers [next-secret]]]]]
-- Makes agent `id` the writer for its hostname, if permitted (admission.lua), and `session` its only valid
-- session. Writes still in flight on earlier connections are rejected from now on, so the returned sequence
-- number is final. `address` is self-reported by the agent. `verifiers` become its login (logins.lua), and
-- `next-secret` replaces its secret.
-- Returns {OK, last applied sequence number, servers, cluster ID, ...}.
-- Errors: NOTADMITTED (NAMEINUSE for a polled device) if it may not use the name; LIMITED code limit ms
-- if a new host must retry later; RENAMING while the host of one of its former names is being renamed;
-- NOLOGIN if the connection's user may not do what the hello needs, which asks for a login.
local function hello(_, args)
  local reply = greet(args, false)
  if reply.err and not needs_login(reply) then return reply end
  local id = identify_request(args)
  if not id then return reply.err and refused_error('the hello is too large') or reply end
  local result = take_result(id)
  if reply.err and result then
    if result.err then return result end
    -- The grant has dealt with the former names.
    local granted = { unpack(args) }
    granted[8] = granted[8] and ''
    reply = greet(granted, false)
  end
  if not needs_login(reply) then
    requests[id] = nil
  elseif requests[id] or request_count < MAX_REQUESTS then
    request_count = request_count + (requests[id] and 0 or 1)
    requests[id] = { args = args, time = now_ms() }
  end
  return reply
end

-- netq_grant_logins
-- Runs the waiting hellos, which stores the logins of the agents that are admitted. Returns their number.
local function grant_logins()
  local waiting = requests
  local count = request_count
  local now = now_ms()
  requests, request_count = {}, 0
  if result_count >= MAX_RESULTS or abs(now - results_since) >= RESULT_TTL_MS then
    results, result_count, results_since, older_results = {}, 0, now, results
  end
  for id, request in pairs(waiting) do
    if abs(now - request.time) < REQUEST_TTL_MS then results[id] = { err = greet(request.args, true).err } end
  end
  result_count = result_count + count
  return count
end

register('netq_hello', hello, 'allow-oom')
register_for_servers('netq_grant_logins', grant_logins, 'allow-oom')
