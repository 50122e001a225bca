/** Formats a host as in a URL: an IPv6 address gets brackets. */
export const formatUrlHost = (host: string): string => (host.includes(':') ? `[${host}]` : host)

/** Formats `10.0.0.5:6379` or `[2001:db8::5]:6379`. */
export const formatEndpoint = (host: string, port: number | string): string =>
  `${formatUrlHost(host)}:${port}`

/** Removes the brackets of `[2001:db8::5]`. Returns any other text unchanged. */
export const stripBrackets = (host: string): string => host.replace(/^\[(.*:.*)\]$/, '$1')

/** Parses a hostname or an address with an optional port: `mail.example.net:587`, `[2001:db8::25]:587`. */
export function parseEndpoint(text: string): { readonly host: string; readonly port?: number } | undefined {
  if (/^[\da-f]*:[\da-f]*:[\da-f:.]*(%[\w.-]+)?$/i.test(text)) return { host: text }
  const [, bracketed, plain, digits] =
    /^(?:\[([^\s/\]]+)\]|([^\s:/@,;[\]]+))(?::(\d{1,5}))?$/.exec(text) ?? []
  const host = bracketed ?? plain
  const port = Number(digits)
  if (host === undefined || port < 1 || port > 65535) return undefined
  return digits === undefined ? { host } : { host, port }
}

/** Returns true for an http:// or https:// URL without a username or password. */
export function isHttpUrl(address: string): boolean {
  const url = URL.parse(address)
  return url !== null && /^https?:$/.test(url.protocol) && url.username === '' && url.password === ''
}
