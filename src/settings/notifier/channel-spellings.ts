/** Rewrites the command line's spellings of channel settings to those that every release reads. */

import type { ConfigIssue } from '../../base/config/config-error.ts'
import { createConfigIssue, type ParsedYamlFile } from '../../base/config/yaml-validation.ts'
import { formatEndpoint, parseEndpoint } from '../../base/text/net/endpoint.ts'

type Mapping = Record<string, unknown>

const isMapping = (value: unknown): value is Mapping => typeof value === 'object' && value !== null

/** Changes the values in place. Problems are warnings, because earlier releases have stored such values. */
export function normalizeChannelSpellings(file: ParsedYamlFile): ConfigIssue[] {
  const { 'netq-notifier': notifier, 'notifier-integrations': integrations } = file.value
  if (isMapping(notifier)) {
    renameKey(notifier, 'loglevel', 'log_level', (level) => String(level).toLowerCase())
    renameKey(notifier, 'syslog', 'syslog_server')
    if (typeof notifier.syslog_server === 'string')
      notifier.syslog_server = toSyslogUrl(notifier.syslog_server)
  }
  return (Array.isArray(integrations) ? integrations : []).flatMap((entry: unknown, index) => {
    if (!isMapping(entry)) return []
    if (entry.type === 'alertmanager')
      renameKey(entry, 'url', 'urls', (urls) => (typeof urls === 'string' ? urls.split(/[\s,]+/) : urls))
    if (entry.type === 'pagerduty')
      for (const key of ['api-access-key', 'api-integration-key'])
        renameKey(entry, key, key.replaceAll('-', '_'))
    const problem = entry.type === 'email' ? splitMailServer(entry) : undefined
    return problem ? createConfigIssue(file, ['notifier-integrations', index, 'server'], problem) : []
  })
}

/** If both keys are given, the schema refuses the alias. */
function renameKey(mapping: Mapping, alias: string, key: string, convert = (value: unknown) => value): void {
  if (!(alias in mapping) || key in mapping) return
  mapping[key] = convert(mapping[alias])
  delete mapping[alias]
}

export function splitMailServer(entry: Mapping): string | undefined {
  if (typeof entry.server !== 'string') return undefined
  const endpoint = parseEndpoint(entry.server)
  if (!endpoint)
    return 'no mail can be sent: `server` must be a hostname or address with an optional port, such as mail.example.net:587'
  const { host, port } = endpoint
  const isConflict = port !== undefined && entry.port !== undefined && entry.port !== port
  entry.server = host
  if (port !== undefined) entry.port = port
  return isConflict ? `\`port\` is ignored, because \`server\` has the port ${port}` : undefined
}

/** Completes `10.0.0.9`, `tcp://10.0.0.9` or `10.0.0.9 port 601 protocol tcp`. */
function toSyslogUrl(text: string): string {
  const [, scheme, address = '', port, protocol] =
    /^(?:(udp|tcp):\/\/)?(\S+)(?: port (\d+))?(?: protocol (udp|tcp))?$/i.exec(text) ?? []
  const endpoint = parseEndpoint(address)
  // In a URL, the last group of an IPv6 address without brackets may be meant as the port.
  const isAmbiguous = scheme && endpoint?.host === address && address.includes(':')
  if (!endpoint || isAmbiguous || (scheme && protocol) || (port && endpoint.port)) return text
  return `${(scheme ?? protocol ?? 'udp').toLowerCase()}://${formatEndpoint(endpoint.host, endpoint.port ?? port ?? 514)}`
}
