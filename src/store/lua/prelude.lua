#!lua name=netq
-- The only way to write to the store. Loaded on the master, replicated to the others. This is the beginning
-- of one text, which functions.ts makes of the files here: what is local in this one is known in those that
-- follow.
--
-- Every key begins with a secret of the cluster. Redis checks a script's commands against the *caller's*
-- rights (measured on 7.0.15), so the network's user must hold the rights to HSET, XADD ...; it holds them
-- for DATA* only, cannot list keys or read this source, and so can use them through these functions alone.
-- CONTROL* it may only read, and by that the functions for the servers know it (register_for_servers).
--
-- KEYS: none (the store is not a Redis Cluster; keys follow from the arguments). Times are milliseconds.
-- Keys:  DATA hosts             SET     host names that ever said hello
--        DATA agent:<host>      HASH    id session mark seen skew shift connected initialized info heartbeat; rows size
--                                       tables limited ("<which> <limit> <since> <last>"; limits.lua)
--                                       heard (how many marks the master had made when it was seen)
--        DATA owners            HASH    host -> SHA-1 of the secret of its agent, or the beginning of it that an operator named
--        DATA asking            HASH    host -> "<since> <asked> <id> <SHA-1 or -> <address or ->": the agent that asks for it
--        DATA asking-n          HASH    n: how many ask; swept: when it was last looked who does not any more
--        DATA s:<table>:<host>  HASH    key -> "<taken> <changed> <row>": when the master took it, and when the agent
--                                       saw it, both by the master's clock; the row as the agent sent it, unread
--        DATA reading:<host>    SET     tables of which a full reading is under way
--        DATA sync:<table>:<host>  SET  keys seen so far by the full reading under way
--        DATA log               STREAM  h host, p prev, q seq, t agent time, d lines; r 1 if it was sent before; o, where a
--                                       row of TOLD was changed or deleted: per line of d the row before, or nothing
--        DATA stats             STREAM  h host, t time of the samples by the servers' clock, d per line an interface and
--                                       its counters; one entry a batch with samples
--        DATA totals            HASH    hosts; refused: how many hosts had to come later, late: why and when last (limits.lua)
--        DATA applied           STRING  how many batches were ever applied
--        CONTROL cluster        HASH    id servers alone generation format marker-epoch marker-n marker-time writable-since log-lost
--                                       changed (when the master or the list of servers changed last)
--                                       former (ids before) certificates (netq_vouch) clear-text (netq_clear_text)
--                                       staged staged-at ready fence restored (netq_restore says more)
--        CONTROL events         STREAM  one entry a change of master: from, to, epoch, why, last (the mark before, ms)
--        CONTROL roles          HASH    <ip> -> "<role> <since>"
--        CONTROL observed       HASH    "<table> <host> <key>" -> what the servers saw last, a row as JSON
--        CONTROL cursors        HASH    <integration> -> the last line of the log that it was told of, "<entry>.<line>"
--        CONTROL notifications  STREAM  n what was sent where, as JSON (model/events/notifications.ts)
--        CONTROL settings       HASH    version text: the notifier's sections of netq.yml
--        CONTROL limits         HASH    <name> -> what an operator has set (model/settings/limits.ts)
--        CONTROL tokens         HASH    <SHA-256 of a token> -> whose it is, as JSON (model/settings/api-token.ts)
--        CONTROL moments        HASH    <name> -> a time that an operator has named, as JSON (model/settings/named-snapshot.ts)
--        CONTROL suppressions   HASH    <name> -> failures that checks do not count, as JSON (model/settings/suppression.ts)
--        CONTROL validations    HASH    <name> -> a check that is made again and again, as JSON (model/settings/validation.ts)
--        CONTROL checks         HASH    what checks judge by, as JSON: blueprint, own <ip> (store/settings/checks.ts)
--        CONTROL enrolment      HASH    choice: how hosts that are not known are let in (open, token, approve; open if absent)
--        CONTROL enrolment-tokens  HASH  <SHA-1 of a token> -> whose it is, as JSON
local DATA = '@PREFIX@d:'
local CONTROL = '@PREFIX@c:'
-- Where the keys of a backup are put until they take the place of those above, under their names there.
local STAGED = '@PREFIX@r:'
local NAME = '^[%w][%w%._%-]*$'
-- The tables of whose changes the notifier tells: only for those does the log have the rows before.
local TOLD = { @TOLD@ }

-- What an entry of a stream takes besides its texts, in bytes (measured: 40 to 60).
local ENTRY_BYTES = 48

-- Redis guards its globals: to look up one of them takes 0.3 us, as much as the search that is then made
-- (measured). So they are looked up once. This function is above the locals that are called like them.
local function globals()
  cjson.decode_invalid_numbers(false)
  return redis.call, cjson.decode, string.byte, string.char, string.find, string.format, string.match, string.sub,
    string.lower, table.concat, math.abs, math.floor, math.max, math.min, ipairs, pairs, pcall, tonumber, type, unpack
end
local call, decode, byte, char, find, format, match, sub, lower, concat, abs, floor, max, min, ipairs, pairs, pcall, tonumber, type,
  unpack

local function prepare()
  if call then return end
  call, decode, byte, char, find, format, match, sub, lower, concat, abs, floor, max, min, ipairs, pairs, pcall, tonumber, type,
    unpack = globals()
end

local function now_ms()
  local t = call('TIME')
  return t[1] * 1000 + floor(t[2] / 1000)
end

-- 1795446667087 and not 1.795446667087e+12, as Lua would print it.
local function int(n)
  return format('%d', n)
end

-- JSON as every reader takes it: cjson alone, told not to take NaN and hexadecimal numbers, takes raw control
-- characters.
local function is_json(text)
  return not find(text, '%c') and (pcall(decode, text))
end

local function refuse(reason)
  return redis.error_reply('REFUSED ' .. reason)
end

-- Its text goes into the log as it came, and is not counted there: so it has no megabyte of zeros.
local function whole(text)
  local n = text and #text <= 16 and match(text, '^%d+$') and tonumber(text)
  return n and n < 9007199254740992 and n or nil
end

-- A host name as it is known here, whatever its case and with or without a last dot (`VM.` is vm); nil if it
-- is none.
local function host_in(text)
  if not text or #text > 254 then return nil end
  local host = lower(text)
  while byte(host, -1) == 46 do host = sub(host, 1, -2) end
  return #host <= 253 and match(host, NAME) and host or nil
end

local function agent_key(host)
  return DATA .. 'agent:' .. host
end

-- Appends to the log what was changed; nothing if nothing was. Returns how many bytes that were. `changed` is
-- the agent's time by the master's clock, where the two differ.
local function log_changes(host, prev, seq, time, text, before, resent, changed)
  if text == '' then return 0 end
  local entry = { 'h', host, 'p', prev, 'q', seq, 't', time, 'd', text }
  if changed and changed ~= time then
    entry[#entry + 1] = 'c'
    entry[#entry + 1] = changed
  end
  if resent then
    entry[#entry + 1] = 'r'
    entry[#entry + 1] = '1'
  end
  local olds = concat(before, '\n')
  if find(olds, '{', 1, true) then
    entry[#entry + 1] = 'o'
    entry[#entry + 1] = olds
  end
  call('XADD', DATA .. 'log', '*', unpack(entry))
  return #host + #text + #olds + ENTRY_BYTES
end

-- prepare() first: what it takes is not there yet while the library is loaded. `flag` is 'allow-oom' for
-- whatever is small, and has to work when the memory is full: without it Redis refuses the function itself,
-- also one that would make room. What brings rows, and so fills the memory, has none.
local function register(name, run, flag)
  redis.register_function{
    function_name = name,
    callback = function(keys, args)
      prepare()
      return run(keys, args)
    end,
    flags = { flag },
  }
end

-- The same for what only the servers call. Everybody on the network may call every function: one that writes
-- what is not theirs would fail at that, and what it reads before costs as much as there is (5,000 hosts: 20
-- ms, for a call of 35 bytes).
local function register_for_servers(name, run, flag)
  register(name, function(keys, args)
    if not redis.acl_check_cmd('HSET', CONTROL .. 'cursors', '', '') then
      return redis.error_reply('NOPERM only the servers may call ' .. name)
    end
    return run(keys, args)
  end, flag)
end
