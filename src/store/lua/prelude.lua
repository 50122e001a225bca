#!lua name=netq
-- The netq function library: the only way to write to the store. It is loaded on the master and replicated.
-- store/client/lua-library.ts concatenates the files of this directory into one chunk, starting with this
-- one, so a local is visible in all later files.
--
-- Every key starts with a secret prefix. Redis checks a function's commands against the *caller's* ACL
-- (measured on 7.0.15), so an agent's user needs HSET, XADD and so on. It has them for the keys of its own
-- host and the shared streams, and can neither list keys nor read this source. The `default` user has none.
-- Neither can write CONTROL*, which is how register_for_servers tells them from a server.
--
-- The secrets within settings are encrypted (store/secrets/fields.ts). Equal secrets have equal text.
--
-- Functions take no KEYS (this is not a Redis Cluster). Times are in milliseconds, by the master's clock.

--[[ The keys. A row without a key continues the one above. Keep each row on one line.
| Key                      | Type   | Fields                | Contents
| DATA hosts               | SET    |                       | all admitted hostnames
| DATA agent:<host>        | HASH   | id session            | the agent that writes as this host, and its session
|                          |        | mark                  | the last applied sequence number
|                          |        | seen connected        | when it was last heard, and when it last said hello
|                          |        | initialized           | when it last began a full sync
|                          |        | complete lost         | up to when no change is missing; lost-changes.lua
|                          |        | heard                 | marker-n when it was last heard
|                          |        | outdated              | when its agent was last refused as too old
|                          |        | restored              | set by a restore: a polled device's last answer, or 0
|                          |        | skew shift            | its clock's offset, and the correction to its times
|                          |        | info heartbeat        | the JSON of its last heartbeat, and their interval
|                          |        | address               | its source address, if it can probe
|                          |        | rows size tables      | its usage (limits.lua)
|                          |        | limited               | "<code> <limit> <since> <last>" of its rejections
|                          |        | given-up table-gaps   | the tables that are and were given up, as JSON
|                          |        | former renamed        | its previous hostname, and when that changed
| DATA renames             | HASH   | <host>                | requested: "<new name> <since> <last try> <SHA-1>"
| DATA owners              | HASH   | <host>                | SHA-1 of its agent's secret, or an approved prefix
| DATA unaccepted          | HASH   | <host>                | its last failed check of a token, or - (admission.lua)
| DATA logins              | HASH   | <host>                | "<owner> <password's SHA-256> <read key's SHA-256>"
|                          |        |                       | the empty field has the time of the last change
| DATA asking              | HASH   | <host>                | pending: "<since> <last try> <id> <SHA-1> <address>"
|                          |        |                       | - stands for a missing address
| DATA asking-n            | HASH   | n swept               | the number of pending agents, and the last sweep
| DATA s:<table>:<host>    | HASH   | <row key>             | "<received> <changed> <row as the agent sent it>"
| DATA s:cable-balance:<h> | HASH   | <row key>             | the same, but written by the notifier
| DATA reading:<host>      | SET    |                       | the tables with a full sync in progress
| DATA sync:<table>:<host> | SET    |                       | the row keys seen so far in that full sync
| DATA log                 | STREAM | h p q                 | host, previous and own sequence number
|                          |        | t c                   | the agent's time, and the corrected one if it differs
|                          |        | a                     | the master's time, which the ID may lead (clock.lua)
|                          |        | d o                   | the lines, and their previous rows (EVENT_TABLES)
|                          |        | r                     | 1 if the batch was resent
| DATA stats               | STREAM | h t d                 | host, time, and one line of counters per interface
| DATA samples:<host>      | HASH   | <kind>...             | the host's latest samples (samples.lua)
| DATA assignments         | HASH   | <host>                | a polled device's "<epoch> <server>" (pollers.lua)
| DATA pollers             | HASH   | <server>              | when its poller was last heard
| DATA reach               | HASH   | <host>                | by server, whether a silent device answered it, as JSON
| DATA triggers            | HASH   | <host>                | the server that has to poll it because of a trap
| DATA login-attempts      | HASH   | <credential> <added>  | its running and refused device logins, as JSON
| DATA totals              | HASH   | hosts                 | the number of hosts
|                          |        | refused late          | rejections of new hosts, and the last code and time
| DATA applied             | STRING |                       | the total number of batches applied
| CONTROL cluster          | HASH   | id former             | the cluster's ID, and its previous IDs
|                          |        | generation servers    | the version of the server list, and the list
|                          |        | alone                 | the server that continues when HA is disabled
|                          |        | changed               | when a role or the server list last changed
|                          |        | format                | the version of this layout
|                          |        | certificates          | the servers' fingerprints (netq_vouch)
|                          |        | marker-epoch marker-n | the epoch and the count of the master's heartbeat
|                          |        | marker-time           | the time of the last heartbeat
|                          |        | writable-since        | the end of the last write outage
|                          |        | flushed               | the markers that are on disk (netq_flushed)
|                          |        | poller-epoch          | the epoch of the latest assignment of a device
|                          |        | poller-key            | the SHA-1 of the pollers' key
|                          |        | log-lost              | the newest log entry that may have been trimmed
|                          |        | clock-jump            | "<time> <size>" of the clock's recent jumps (clock.lua)
|                          |        | <stream>-position     | "<time in its IDs> <their lead over the clock>"
|                          |        | <stream>-jump         | "<end> <size>" of the jumps in its IDs
|                          |        | limits                | the limits in effect (netq_tend)
|                          |        | staged staged-at      | the restore that is being staged, and its last step
|                          |        | ready fence restored  | its later steps, and the last restore (netq_restore)
|                          |        | drill                 | 1 while the store holds a restore drill
|                          |        | <setting>             | a scalar setting (settings/scalar-settings.ts)
|                          |        | <setting>-chosen      | 1 once an operator has set it
| CONTROL events           | STREAM | from to epoch why     | a change of master
|                          |        | last                  | the heartbeat before it
|                          |        | at lead               | its time, and the lead of the log's IDs
| CONTROL roles            | HASH   | <ip>                  | "<role> <since>"
| CONTROL observed         | HASH   | <table> <host> <key>  | the servers' latest observation; tabs in the field
| CONTROL baseline         | HASH   | revision <row key>    | what is expected to work, as JSON (netq_baseline)
| CONTROL alerting         | HASH   | revision next-id      | the alert engine's checkpoint (netq_alerts)
|                          |        | cursor status         | its position in the log, and its status as JSON
|                          |        | duty                  | who evaluates alerts (protocol/alerts/duties.ts)
|                          |        | pulse <ip>            | changes while that server's notifier holds a duty
|                          |        | rows-version          | changes with the row of any alert (netq_observe)
| CONTROL alert-conditions | HASH   | <source> <key>        | a member of an open alert, as JSON
| CONTROL cursors          | HASH   | <integration>         | the last log line delivered: "<entry>.<line>"
|                          |        | <integration> backlog | the events before that which still wait, as JSON
|                          |        | <integration> alerts  | what it was told of the alerts, as JSON
|                          |        | <integration> replaced | the last entry of the log that a restore replaced
|                          |        | <integration> confirmed | empty; written to prove the term before a send
|                          |        | <integration> duty    | who delivers to it (protocol/alerts/duties.ts)
| CONTROL notifications    | STREAM | n                     | a delivery record (protocol/alerts/notifications.ts)
| CONTROL audit:<category> | STREAM | e                     | an audit entry (protocol/access/audit-events.ts)
| CONTROL audit-senders    | HASH   | <run of a cts-auth>   | "<last sequence number> <time>"
| CONTROL audit-state      | HASH   | syslog problem        | forwarding (store/read/audit-log.ts)
|                          |        | cursor:<category>     | the last entry that was forwarded
|                          |        | expired               | entries before this time were deleted as too old
|                          |        | full:<category>       | entries before this time were deleted to make room
| CONTROL settings         | HASH   | version text          | the notifier's sections of netq.yml
| CONTROL scalars-changed  | -      |                       | never stored: it exists only within announce_scalars
| CONTROL limits           | HASH   | <limit>               | an operator's override (protocol/values/limits.ts)
| CONTROL tokens           | HASH   | <SHA-256 of a token>  | an API token's metadata, as JSON
| CONTROL recipients       | HASH   | <name>                | a recipient of encrypted backups, as JSON
| CONTROL sso              | HASH   | oidc                  | the single sign-on setting with its secret, as JSON
| CONTROL planned-changes  | HASH   | <name>                | a planned change and its report, as JSON
| CONTROL snapshots        | HASH   | <name>                | a named snapshot, as JSON
| CONTROL sites            | HASH   | <name>                | another cluster's servers and token, as JSON
| CONTROL acceptances      | HASH   | <name>                | an acceptance, such as a suppression, as JSON
| CONTROL validations      | HASH   | <name>                | a scheduled check, as JSON
| CONTROL thresholds       | HASH   | <name>                | a threshold rule, as JSON
| CONTROL <setting>        | HASH   | <name>                | a record of any other named setting, as JSON
| CONTROL devices          | HASH   | <host>                | a polled device, as JSON (settings/devices/schema.ts)
| CONTROL profiles         | HASH   | <name>                | an operator's hardware profile, as JSON
| CONTROL credentials      | HASH   | <name>                | a device login with its secrets, as JSON
| CONTROL blueprint        | HASH   | cables                | the expected cabling, as JSON
| CONTROL checks           | HASH   | own <ip>              | that server's custom checks
| CONTROL intent           | HASH   | rules                 | the declared intent (settings/intent/schema.ts)
| CONTROL labels           | HASH   | revision text         | the nodes' labels (settings/labels/schema.ts)
| CONTROL poller-key       | HASH   | key servers           | the pollers' key, and the server list it was made for
| CONTROL probes           | HASH   | <host>                | its assignment (protocol/agent/probe-assignment.ts)
| CONTROL revoked          | HASH   | <host>                | the owner that was revoked or decommissioned
| CONTROL departed         | HASH   | <host>                | revoked with its server: "<fingerprint> <SHA-1>"
| CONTROL server-agents    | HASH   | <fingerprint>         | "<ip> <its agent's SHA-1> <its token's SHA-1>"
| CONTROL server-hosts     | HASH   | <host>                | a server's agent: "<ip> <fingerprint> <SHA-1>"
| CONTROL enrollment-tokens | HASH  | <SHA-1 of a token>    | an enrollment token's metadata, as JSON
]]
local DATA = '@PREFIX@d:'
local CONTROL = '@PREFIX@c:'
-- During a restore, the backup's keys are staged under this prefix until the swap.
local STAGED = '@PREFIX@r:'
local HOSTNAME_PATTERN = '^[%w][%w%._%-]*$'
-- The tables that produce events. Only for these does the log include previous rows.
local EVENT_TABLES = { @EVENTS@ }

-- The memory that a stream entry uses beyond its text (measured: 40 to 60 bytes).
local ENTRY_OVERHEAD_BYTES = 48

-- Redis guards its globals, so each lookup costs 0.3 us, as much as a string search (measured). They are
-- therefore cached in locals. This function must stay above the locals that shadow them.
local function lookup_globals()
  cjson.decode_invalid_numbers(false)
  return redis.call, cjson.decode, string.byte, string.char, string.find, string.format, string.match, string.sub,
    string.lower, table.concat, math.abs, math.floor, math.max, math.min, ipairs, pairs, pcall, tonumber, type, unpack
end
local call, decode, byte, char, find, format, match, sub, lower, concat, abs, floor, max, min, ipairs, pairs,
  pcall, tonumber, type, unpack

local function cache_globals()
  if call then return end
  call, decode, byte, char, find, format, match, sub, lower, concat, abs, floor, max, min, ipairs, pairs,
    pcall, tonumber, type, unpack = lookup_globals()
end

local function now_ms()
  local t = call('TIME')
  return t[1] * 1000 + floor(t[2] / 1000)
end

-- Formats 1795446667087 as such, where Lua would print 1.795446667087e+12.
local function int(n)
  return format('%d', n)
end

-- Checks for JSON that every reader accepts. cjson is configured to reject NaN and hexadecimal numbers, but
-- it still accepts raw control characters.
local function is_json(text)
  return not find(text, '%c') and (pcall(decode, text))
end

local function refused_error(reason)
  return redis.error_reply('REFUSED ' .. reason)
end

-- Parses a safe unsigned integer, or returns nil. The length is limited because the text is logged verbatim
-- and counts against no quota, so a megabyte of leading zeros must not pass.
local function parse_uint(text)
  local n = text and #text <= 16 and find(text, '^%d+$') and tonumber(text)
  return n and n < 9007199254740992 and n or nil
end

-- Returns a hostname in lowercase and without trailing dots (`VM.` becomes `vm`), or nil if it is invalid.
local function canonical_host(text)
  if not text or #text > 254 then return nil end
  local host = lower(text)
  while byte(host, -1) == 46 do host = sub(host, 1, -2) end
  return #host <= 253 and match(host, HOSTNAME_PATTERN) and host or nil
end

local function agent_key(host)
  return DATA .. 'agent:' .. host
end

-- Appends changes to the log, if there are any, and returns the bytes written. `changed` is the agent's time
-- corrected to the master's clock, and is logged only if it differs. `previous_text` is optional.
local function log_changes(host, prev, seq, time, text, previous_text, resent, changed)
  if text == '' then return 0 end
  local entry = { 'h', host, 'p', prev, 'q', seq, 't', time, 'd', text, 'a', int(now_ms()) }
  if changed and changed ~= time then
    entry[#entry + 1] = 'c'
    entry[#entry + 1] = changed
  end
  if resent then
    entry[#entry + 1] = 'r'
    entry[#entry + 1] = '1'
  end
  if previous_text then
    entry[#entry + 1] = 'o'
    entry[#entry + 1] = previous_text
  end
  call('XADD', DATA .. 'log', '*', unpack(entry))
  return #host + #text + (previous_text and #previous_text or 0) + ENTRY_OVERHEAD_BYTES
end

-- Wakes the processes that watch the scalar settings. Those share a hash with the heartbeat, which changes
-- every second.
local function announce_scalars()
  call('SET', CONTROL .. 'scalars-changed', '')
  call('DEL', CONTROL .. 'scalars-changed')
end

-- Registers a function. Globals are cached on the first call, because they are unavailable while the library
-- loads. Pass the flag 'allow-oom' for small writes that must work when memory is full: without it, Redis
-- rejects even a function that would free memory. Functions that add rows must not have it.
local function register(name, run, flag)
  redis.register_function{
    function_name = name,
    callback = function(keys, args)
      cache_globals()
      return run(keys, args)
    end,
    flags = { flag },
  }
end

-- Registers a function that only servers may call. Any client on the network can call any function. Its
-- writes would fail the ACL check, but the reads before them can be expensive (20 ms with 5,000 hosts, for a
-- 35-byte request), so check first.
local function register_for_servers(name, run, flag)
  register(name, function(keys, args)
    if not redis.acl_check_cmd('HSET', CONTROL .. 'cursors', '', '') then
      return redis.error_reply('NOPERM only the servers may call ' .. name)
    end
    return run(keys, args)
  end, flag)
end

-- Strips the timestamps from a stored value, and returns the row as the agent sent it; '' if there is none.
local function strip_timestamps(stored)
  if not stored then return '' end
  local first = find(stored, ' ', 1, true)
  return sub(stored, find(stored, ' ', first + 1, true) + 1)
end
