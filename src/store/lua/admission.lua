-- Who may have a host name: its owner, by a secret of which the SHA-1 is kept;
-- docs/decisions/25-agents-secret.md.

-- How often an agent says that it lives, if it does not say how often.
local HEARTBEAT_MS = 30000
-- Among agents without a secret, one that takes over a host name from another must wait until the other has
-- missed three heartbeats, and been silent for this long at least (model/protocol/heartbeat.ts).
local SILENT_MS = 90000
-- So many agents may ask for names that they may not have, one for each name. One that has not asked again
-- for a minute gives way to others; after ten it is forgotten (model/settings/enrollment.ts). An agent asks again every
-- 10 s, and that it does is written down after 5 s: a flood of hellos is not a flood of writes. The list is
-- looked through once in 10 s: 1.2 ms for 1,000 (a hello takes 17 us, also one that is refused).
local MAX_ASKING, GIVES_WAY_MS, FORGOTTEN_MS, AGAIN_MS, SWEEP_MS = 1000, 60000, 600000, 5000, 10000
local ASKING, ASKING_N, OWNERS = DATA .. 'asking', DATA .. 'asking-n', DATA .. 'owners'

-- From how long a silence on an agent is not there (model/protocol/heartbeat.ts), in milliseconds.
local function silent_after(heartbeat)
  return max(SILENT_MS, 3 * (heartbeat or HEARTBEAT_MS))
end

-- What an agent says of itself to be let in; or nil and what is wrong with it. Redis has no SHA-256 for
-- functions; of 256 random bits nobody finds another text with this SHA-1 either.
local function asker_in(id, secret, address, token)
  if secret and (#secret < 32 or #secret > 128 or not match(secret, '^[%w_%-]+$')) then
    return nil, 'the secret is not one'
  end
  local digest = secret and redis.sha1hex(secret)
  if not address or #address > 45 or not match(address, '^[%x%.:]+$') then address = '-' end
  return { id = id, digest = digest or '-', address = address, token = token }
end

-- An entry of the list of who asks: since when, when last, id, digest.
local function entry_of(host)
  local text = call('HGET', ASKING, host)
  if not text then return nil end
  local since, asked, id, digest = match(text, '^(%d+) (%d+) (%S+) (%S+)')
  return { since = tonumber(since), asked = tonumber(asked), id = id, digest = digest }
end

local function forget_asking(host)
  if call('HDEL', ASKING, host) == 1 then
    call('HSET', ASKING_N, 'n', int(max(0, tonumber(call('HGET', ASKING_N, 'n') or 0) - 1)))
  end
end

-- How many ask, without those that ask no more.
local function still_asking(now)
  local known = call('HMGET', ASKING_N, 'n', 'swept')
  if known[2] and now - known[2] < SWEEP_MS then return tonumber(known[1]) end
  local hosts, gone = call('HKEYS', ASKING), {}
  local after = #hosts >= MAX_ASKING and GIVES_WAY_MS or FORGOTTEN_MS
  if #hosts > 0 then
    for i, text in ipairs(call('HMGET', ASKING, unpack(hosts))) do
      if now - match(text, '^%d+ (%d+)') >= after then gone[#gone + 1] = hosts[i] end
    end
  end
  if #gone > 0 then call('HDEL', ASKING, unpack(gone)) end
  call('HSET', ASKING_N, 'n', int(#hosts - #gone), 'swept', int(now))
  return #hosts - #gone
end

-- Writes down that this agent asks for this name. Whoever asks first is shown for as long as it goes on: what
-- an operator has looked at is not exchanged for another.
local function note_asking(host, asker, now)
  local entry, since = entry_of(host), now
  if entry and entry.id == asker.id and entry.digest == asker.digest then
    if now - entry.asked < AGAIN_MS then return end
    since = entry.since
  elseif entry then
    if now - entry.asked < GIVES_WAY_MS then return end
  else
    local n = still_asking(now)
    if n >= MAX_ASKING then return end
    call('HSET', ASKING_N, 'n', int(n + 1))
  end
  call('HSET', ASKING, host, concat({ int(since), int(now), asker.id, asker.digest, asker.address }, ' '))
end

-- Why an agent may not have a name that is not known yet; nil if it may.
local function not_enrolled(host, token)
  local choice = call('HGET', CONTROL .. 'enrolment', 'choice')
  if not choice or choice == 'open' then return nil end
  if choice == 'token' then
    if token and token ~= '' and call('HGET', CONTROL .. 'enrolment-tokens', redis.sha1hex(token)) then return nil end
    return 'the servers do not know ' .. host .. ', and take new hosts with a token only: netq config add server '
      .. '<servers> token <token>'
  end
  return 'the servers do not know ' .. host .. ', and new hosts wait until an operator lets them in'
end

-- Why this agent may not have this name; nil if it may.
local function why_not(host, asker, known, owner, now)
  if owner then
    if sub(asker.digest, 1, #owner) == owner then return nil end
    return host .. ' belongs to another agent'
  elseif not known.id then
    return not_enrolled(host, asker.token)
  elseif known.id == asker.id then
    return nil
  elseif asker.digest ~= '-' then
    return host .. ' belongs to another agent'
  elseif known.seen and now - known.seen < silent_after(known.heartbeat) then
    return 'another agent calls itself ' .. host .. ' and was heard of ' .. floor((now - known.seen) / 1000) .. ' s ago'
  end
end

-- Gives a name to an agent that may have it, and returns nil; or returns what it is answered, and it is shown
-- as asking. The first secret that is presented by the agent that has the name is its owner's. An agent of
-- build f0105f5 knows the answer NAMEINUSE.
-- known: the agent that wrote for this host last, if any did (id, seen, heartbeat).
local function admit(host, asker, known, now)
  local owner = call('HGET', OWNERS, host)
  local why = why_not(host, asker, known, owner, now)
  if why then
    note_asking(host, asker, now)
    local code = asker.digest == '-' and 'NAMEINUSE ' or 'NOTADMITTED '
    return redis.error_reply(code .. why .. '. If it is to be this one, on a telemetry server: netq config ts accept agent '
      .. host)
  end
  if asker.digest ~= '-' and owner ~= asker.digest then call('HSET', OWNERS, host, asker.digest) end
  local entry = entry_of(host)
  if entry and entry.id == asker.id and entry.digest == asker.digest then forget_asking(host) end
end
