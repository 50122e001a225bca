import { parseJumpHost } from '../../base/text/net/jump-host.ts'
import { isJsonObject } from '../../base/text/parse/json.ts'
import type { AuditArguments } from '../../protocol/access/audit-events.ts'

const HIDDEN = '(hidden)'
const MAX_DEPTH = 3

/** The keys whose values are recorded. The value of any other key is hidden, unless it is true or false. */
const PUBLIC_KEYS: ReadonlySet<string> = new Set([
  ...['name', 'do', 'what', 'type', 'choice', 'mode', 'level', 'file', 'table', 'amount', 'scope', 'scopes'],
  ...['address', 'addresses', 'server', 'serverName', 'host', 'hostname', 'hostnames', 'port', 'protocol'],
  ...['fingerprint', 'time', 'until', 'forMs', 'every', 'check', 'tests', 'about', 'source', 'target'],
  ...['ip', 'mac', 'vrf', '1-4096', 'rule', 'output', 'before', 'after', 'integration', 'severity', 'tag'],
  ...['from', 'to', 'security', 'user', 'recipient', 'id', 'comment'],
  ...['eventId', 'tcaId', 'threshold', 'thresholdType', 'recovery', 'suppressSeconds'],
  ...['channels', 'dropChannels', 'labels', 'keys', 'for', 'interface', 'credential', 'group'],
  ...['nodes', 'silence', 'expect', 'ignore', 'settle', 'timeout', 'since', 'driver', 'jumpCredential'],
  ...['clientId', 'auth', 'administrators', 'operators', 'readers', 'groupsClaim', 'nameClaim', 'lifetimeMs'],
])

/** Secrets that were pasted in the wrong place: tokens, keys, HTTP URLs and any URL with credentials. */
const SECRET_PATTERN =
  /(?:netq|enrol|join)_[\w-]{20}|AGE-SECRET-KEY-|netq-secrets-key-|-----BEGIN |https?:\/\/|:\/\/[^/]*@/i

/** An issuer decides who can log in, so its URL is recorded, unless it has credentials or a query. */
const ISSUER_PATTERN = /^https?:\/\/[\w.:/[\]~-]+$/

/** Flattens the body of an admin request to names and values, with everything hidden that may be a secret. */
export function maskArguments(body: unknown): AuditArguments {
  // `json` only selects the output format.
  return Object.fromEntries(listArguments(body, '', 1).filter(([name]) => name !== 'json'))
}

type Argument = [name: string, value: AuditArguments[string]]

function listArguments(container: unknown, prefix: string, depth: number): Argument[] {
  if (!isJsonObject(container)) return []
  return Object.entries(container).flatMap(([key, value]): Argument[] => {
    if (value === null || value === undefined) return []
    const name = prefix + (/^[\w-]{1,32}$/.test(key) && !SECRET_PATTERN.test(key) ? key : HIDDEN)
    if (isJsonObject(value) && depth < MAX_DEPTH) return listArguments(value, `${name}.`, depth + 1)
    const isSetting = key === 'value' && (container.what === 'settings' || container.what === 'limits')
    return [[name, maskValue(isSetting ? 'mode' : key, value)]]
  })
}

function maskValue(key: string, value: unknown): Argument[1] {
  if (typeof value === 'boolean') return value
  if (key === 'issuer' && typeof value === 'string' && ISSUER_PATTERN.test(value)) return value
  // An invalid one may be `user:password@host`.
  if (key === 'jump' && typeof value === 'string' && parseJumpHost(value)) return value
  if (!PUBLIC_KEYS.has(key)) return HIDDEN
  if (typeof value === 'number') return value
  const items: unknown[] = Array.isArray(value) ? value : [value]
  const isPublic = (item: unknown) => typeof item !== 'object' && !SECRET_PATTERN.test(String(item))
  return items.map((item) => (isPublic(item) ? item : HIDDEN)).join(',')
}
